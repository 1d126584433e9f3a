package taskkind

// table has a row for every kind that the program raises. A test demands that.
var table = map[string]Traits{
	// Halts.
	"control_failed":   {Halt: HoldsReleases, LiftedByHand: true},
	"fence_not_ready":  {Halt: ReportsHalt},
	"postgres_changed": {Halt: HoldsReleases},
	"release_storm":    {Halt: HoldsReleases, LiftedByHand: true, Remedy: Declined, SomeCauses: true},
	"return_storm":     {Halt: HaltsReselling, LiftedByHand: true},

	// Messages.
	"dead_letter":     {EndsWhenQuiet: true, Remedy: DeadLetter},
	"evidence_stuck":  {Gathered: true, EndsWhenQuiet: true, Remedy: Stuck},
	"rejection_storm": {AllowsRecount: true},
	"send_blocked":    {Gathered: true, EndsWhenQuiet: true},
	"send_refused":    {EndsWhenQuiet: true, Remedy: Unsent, SomeCauses: true},

	// Sales, and the servers.
	"config_missing":     {Remedy: Rebuild},
	"environment":        {},
	"retention_risk":     {OnlyReported: true},
	"state_regressed":    {Turn: ReapplyTurn, Needs: NeedsRegistry},
	"times_changed":      {Accept: Always, Turn: ReapplyTurn, Needs: NeedsRegistry},
	"unregistered_scope": {Remedy: Import, SomeCauses: true},

	// The stock in Redis.
	"allocation_mismatch": {Remedy: Recount, Accept: OnceClosed, AboutVersion: true, Needs: NeedsRegistry},
	"count_drift":         {Remedy: Recount, Accept: OnceClosed, ExplainsNoDrift: true, AllowsRecount: true},
	"invariant_broken":    {Remedy: Recount, Accept: OnceClosed},
	"oversold":            {Accept: Always},
	"stuck_transfer":      {Turn: TransferTurn, Needs: NeedsRegistry},
	"transfer_conflict":   {Remedy: Recount, SomeCauses: true, AboutVersion: true, Needs: NeedsRegistry},
	"transfer_stranded":   {},

	// The shop's own stock.
	"cancelled_order_holds_stock": {Accept: Always, OnlyReported: true, Turn: ReturnTurn, AllowsRecount: true},
	"offers_too_few":              {Remedy: ShopStock, Needs: NeedsStockView},
	"offers_too_many":             {Remedy: ShopStock, Turn: FollowTurn, ExplainsNoDrift: true, Needs: NeedsStockView},
	"returns_waiting":             {Remedy: ShopStock, SomeCauses: true},
	"sold_mismatch":               {Accept: Always, Needs: NeedsStockView},

	// A reservation against its claim and its orders.
	"duplicate_order":             {Remedy: BothSides, Accept: Always, AboutOrders: true},
	"order_after_fence":           {Remedy: BothSides, Accept: Always, AboutOrders: true, Needs: NeedsClaims},
	"order_after_release":         {Remedy: LateOrder, Accept: OnceClosed, AboutOrders: true, AllowsRecount: true, CausedByLag: true},
	"order_after_release_pending": {Remedy: Confirm, Turn: StatusTurn, AllowsRecount: true},
	"order_created_without_order": {Remedy: LostOrder, Accept: Always, AboutOrders: true, CausedByLag: true},
	"order_missing":               {Remedy: RolledBack, Accept: Always, AboutOrders: true, Needs: NeedsClaims},
	"order_renumbered":            {Turn: RenumberTurn, AllowsRecount: true, CausedByLag: true},
	"order_scope_mismatch":        {Remedy: BothSides, Accept: Always},
	"order_without_claim":         {Remedy: BothSides, Needs: NeedsClaims},
	"release_without_claim":       {Turn: FenceTurn, AllowsRecount: true, Needs: NeedsClaims},
	"status_behind":               {Turn: StatusTurn, AllowsRecount: true},
	"unknown_order_status":        {Remedy: BothSides},

	// A reservation that Redis has lost.
	"deficit":               {Remedy: BothSides, Accept: OnceClosed, Turn: RestoreTurn, Needs: NeedsRepair},
	"leaked_reservation":    {Remedy: Leak, Accept: OnceClosed, AllowsRecount: true},
	"lost_reservation":      {Turn: RestoreTurn, AboutOrders: true, AllowsRecount: true},
	"order_without_version": {FoundBy: "count_drift"},
	"orphan_member":         {Remedy: Orphan, AllowsRecount: true},
	"restore_impossible":    {Remedy: BothSides, Accept: OnceClosed, FoundBy: "lost_reservation"},

	// The keys of a reservation.
	"leftover_member":         {Turn: IndexTurn},
	"malformed_reservation":   {Remedy: BothSides},
	"missing_ttl":             {OnlyReported: true, ExplainsNoDrift: true, AllowsRecount: true},
	"request_result_mismatch": {Accept: Always, ExplainsNoDrift: true, AllowsRecount: true},
	"unindexed_reservation":   {Turn: IndexTurn},
	"user_marker_mismatch":    {Remedy: BothSides, Accept: Always, Turn: IndexTurn, ExplainsNoDrift: true, AllowsRecount: true},
}
