package taskkind

// TaskAllRejected is the kind of task for an activity whose consumer rejects every buyer, or every buyer of a SKU.
const TaskAllRejected = "all_rejected"

// table has a row for every kind that the program raises, and each names its closer. Tests demand that. A row KIND/CAUSE
// replaces the traits that it sets, and inherits the others.
var table = map[string]Traits{
	// Halts.
	"control_failed":                  {Closer: SanityChecks, Dismissal: PermanentIfResolved, Halt: HoldsReleases},
	"control_failed/no_orders_here":   {ResolvedPerActivity: true},
	"control_failed/orders_unclaimed": {Dismissal: Refused, DoubtsClaims: true},
	"fence_not_ready":                 {Closer: Operator, Halt: ReportsHalt, DoubtsClaims: true},
	"release_storm":                   {Closer: Operator, Halt: HoldsReleases},
	"release_storm/max_release":       {Closer: ConsumerWatch, Dismissal: Temporary, Remedy: Declined},
	"release_storm/not_refenced":      {ResolvedPerActivity: true},
	"return_storm":                    {Closer: Operator, Halt: HaltsReselling},

	"postgres_changed":                           {Closer: Refence, Dismissal: Refused, Halt: HoldsReleases, DoubtsClaims: true},
	"postgres_changed/claims_lost":               {Notifies: AfterMaintenance},
	"postgres_changed/database_changed":          {Notifies: AfterMaintenance},
	"postgres_changed/designated":                {Notifies: AfterMaintenance},
	"postgres_changed/other_server":              {Closer: Operator}, // by designating a server
	"postgres_changed/system_identifier_changed": {Notifies: AfterMaintenance},
	"postgres_changed/timeline_changed":          {Notifies: AfterMaintenance},

	// Messages.
	TaskAllRejected:                     {Closer: RejectionWatch, Dismissal: PermanentIfRejected, DelaysNobody: true},
	"dead_letter":                       {Closer: BuyerWaits, AboutWaits: true, Remedy: DeadLetter},
	"evidence_stuck":                    {Closer: BuyerWaits, Gathered: true, AboutWaits: true, Remedy: Stuck},
	"rejection_storm":                   {Closer: Operator, DelaysNobody: true, AllowsRecount: true},
	"rejection_storm/rejected_in_redis": {Closer: ConsumerWatch, Dismissal: Temporary},
	"send_blocked":                      {Closer: BuyerWaits, Gathered: true, AboutWaits: true},

	// The broker's refusals are forgotten from time to time, so only the daemon's own are known to be over.
	"send_refused":                {Closer: Operator, AboutWaits: true},
	"send_refused/body_none":      {Closer: BuyerWaits, Remedy: Unsent},
	"send_refused/field_unusable": {Closer: BuyerWaits, Remedy: Unsent},

	// Sales, and the servers.
	"config_missing":  {Closer: Reconciliation, Remedy: Rebuild},
	"environment":     {Closer: Reconciliation},
	"retention_risk":  {Closer: Reconciliation, OnlyReported: true},
	"state_regressed": {Closer: Reconciliation, Turn: ReapplyTurn, Needs: NeedsRegistry},
	"times_changed":   {Closer: Reconciliation, Accept: Always, Turn: ReapplyTurn, Needs: NeedsRegistry},

	// A shop may register only some of its sales, so one that was merely found notifies only if its import has failed.
	"unregistered_scope":                   {Closer: Reconciliation},
	"unregistered_scope/discovered":        {Closer: Discovery, Notifies: WithSample},
	"unregistered_scope/no_order_yet":      {Closer: Discovery, Dismissal: PermanentIfRejected, Remedy: Import},
	"unregistered_scope/orders":            {Accept: Always},
	"unregistered_scope/registration_lost": {Closer: Discovery},

	// The stock in Redis.
	"allocation_mismatch":   {Closer: Reconciliation, Remedy: Recount, Accept: OnceClosed, AboutVersion: true, Needs: NeedsRegistry},
	"count_drift":           {Closer: Reconciliation, Remedy: Recount, Accept: OnceClosed, ExplainsNoDrift: true, AllowsRecount: true},
	"invariant_broken":      {Closer: Reconciliation, Remedy: Recount, Accept: OnceClosed},
	"oversold":              {Closer: Reconciliation, Accept: Always},
	"stuck_transfer":        {Closer: Reconciliation, Turn: TransferTurn, Needs: NeedsRegistry},
	"transfer_conflict":     {Closer: Reconciliation, AboutVersion: true, Needs: NeedsRegistry},
	"transfer_conflict/sum": {Remedy: Recount},
	"transfer_stranded":     {Closer: Operator},

	// The shop's own stock.
	"cancelled_order_holds_stock":          {Closer: SoldOutWatch, Accept: Always, OnlyReported: true, Turn: ReturnTurn, AllowsRecount: true},
	"cancelled_order_holds_stock/sold_out": {Notifies: Silent}, // a shop may leave its cancelled orders unsold
	"offers_too_few":                       {Closer: Reconciliation, Remedy: ShopStock, Needs: NeedsStockView},
	"offers_too_few/no_stock_row":          {Closer: StockRowWatch, Dismissal: PermanentIfRejected, Remedy: notInherited},
	"offers_too_many":                      {Closer: Reconciliation, Precedence: BeforeHalts, Remedy: ShopStock, Turn: FollowTurn, ExplainsNoDrift: true, Needs: NeedsStockView},
	"returns_waiting":                      {Closer: Reselling},
	"returns_waiting/sold_above_orders":    {Precedence: BeforeHalts, Remedy: ShopStock},
	"returns_waiting/sold_below_orders":    {Remedy: ShopStock},
	"sold_mismatch":                        {Closer: Reconciliation, Accept: Always, Needs: NeedsStockView},

	// A reservation against its claim and its orders.
	"duplicate_order":             {Closer: Reconciliation, Remedy: BothSides, Accept: Always, AboutOrders: true},
	"order_after_fence":           {Closer: Reconciliation, Remedy: BothSides, Accept: Always, AboutOrders: true, Needs: NeedsClaims},
	"order_after_release":         {Closer: Reconciliation, Remedy: LateOrder, Accept: OnceClosed, AboutOrders: true, AllowsRecount: true, CausedByLag: true},
	"order_after_release_pending": {Closer: Reconciliation, Remedy: Confirm, Turn: StatusTurn, AllowsRecount: true},
	"order_created_without_order": {Closer: Reconciliation, Remedy: LostOrder, Accept: Always, AboutOrders: true, CausedByLag: true},
	"order_missing":               {Closer: Reconciliation, Remedy: RolledBack, Accept: Always, AboutOrders: true, Needs: NeedsClaims},
	"order_renumbered":            {Closer: Reconciliation, Turn: RenumberTurn, AllowsRecount: true, CausedByLag: true},
	"order_scope_mismatch":        {Closer: Reconciliation, Remedy: BothSides, Accept: Always},
	"order_without_claim":         {Closer: Reconciliation, Remedy: BothSides, Needs: NeedsClaims},
	"release_without_claim":       {Closer: Reconciliation, Turn: FenceTurn, AllowsRecount: true, Needs: NeedsClaims},
	"status_behind":               {Closer: Reconciliation, Turn: StatusTurn, AllowsRecount: true},
	"unknown_order_status":        {Closer: Reconciliation, Remedy: BothSides},

	// A reservation that Redis has lost.
	"deficit":                      {Closer: Reconciliation, Remedy: BothSides, Accept: OnceClosed, Turn: RestoreTurn, Needs: NeedsRepair},
	"leaked_reservation":           {Closer: Reconciliation, Remedy: Leak, Accept: OnceClosed, AllowsRecount: true},
	"lost_reservation":             {Closer: Reconciliation, Turn: RestoreTurn, AboutOrders: true, AllowsRecount: true},
	"lost_reservation/other_redis": {Closer: RedisWatch, Precedence: BeforeRepairs},
	"order_without_version":        {Closer: Reconciliation, FoundBy: "count_drift"},
	"orphan_member":                {Closer: Reconciliation, Remedy: Orphan, AllowsRecount: true},
	"restore_impossible":           {Closer: Reconciliation, Remedy: BothSides, Accept: OnceClosed, FoundBy: "lost_reservation"},

	// The keys of a reservation.
	"leftover_member":         {Closer: Reconciliation, Turn: IndexTurn},
	"missing_ttl":             {Closer: Reconciliation, OnlyReported: true, ExplainsNoDrift: true, AllowsRecount: true},
	"request_result_mismatch": {Closer: Reconciliation, Accept: Always, ExplainsNoDrift: true, AllowsRecount: true},
	"unindexed_reservation":   {Closer: Reconciliation, Turn: IndexTurn},
	"user_marker_mismatch":    {Closer: Reconciliation, Remedy: BothSides, Accept: Always, Turn: IndexTurn, ExplainsNoDrift: true, AllowsRecount: true},

	// A script may refuse a hash that looks right to a reconciliation.
	"malformed_reservation":             {Closer: Reconciliation, Remedy: BothSides},
	"malformed_reservation/id_conflict": {Closer: Operator},
	"malformed_reservation/wrong_data":  {Closer: Operator},
}
