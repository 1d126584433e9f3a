package reconcile

// costs of the set checks, which share their reads.
const (
	costBoth    = "all orders of the SKU, all reservations that the request shards and indexes name: hash, indexes, marker, request result, claim and order of each"
	costScanned = "the same reads"
)

// setChecks compare single orders and reservations. They share one pass, so choosing fewer saves no reads.
var setChecks = []Check{
	{
		ID: CheckMalformedReservation, Level: LevelSet,
		Compares: "each reservation's hash with the contract",
		Cost:     costBoth, Repair: RepairManual,
	},
	{
		ID: CheckLostReservation, Level: LevelSet,
		Compares: "each order with the hash of its reservation",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckDeficit, Level: LevelSet,
		Compares: "a lost reservation that takes a unit with the units that are left",
		Cost:     "found by the restore of a lost reservation", Repair: RepairAutomatic,
	},
	{
		ID: CheckStatusBehind, Level: LevelSet,
		Compares: "the status of each undecided reservation with its claim and order",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckOrderAfterReleasePending, Level: LevelSet,
		Compares: "each reservation that is to be released with its order",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckOrderAfterRelease, Level: LevelSet,
		Compares: "each RELEASED reservation with active orders",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckReleaseWithoutClaim, Level: LevelSet,
		Compares: "each RELEASED reservation with its claim",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckOrderCreatedWithoutOrder, Level: LevelSet,
		Compares: "each ORDER_CREATED reservation with its order",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrderAfterFence, Level: LevelSet,
		Compares: "each claim FENCED or REJECTED with orders",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrderMissing, Level: LevelSet,
		Compares: "each claim ORDER with its order; in a CLOSED version only if its reservation is undecided",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrderWithoutClaim, Level: LevelSet,
		Compares: "each order with its claim",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckDuplicateOrder, Level: LevelSet,
		Compares: "the orders of each reservation with each other",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrderScopeMismatch, Level: LevelSet,
		Compares: "activity, SKU, version, bucket and user of each order and claim with its reservation's",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckUnknownOrderStatus, Level: LevelSet,
		Compares: "the status of each order with those that order_evidence maps",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrphanMember, Level: LevelSet,
		Compares: "each index member with its hash and its orders",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckLeakedReservation, Level: LevelSet,
		Compares: "each accepted request with its reservation's hash, indexes and orders",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckUnindexedReservation, Level: LevelSet,
		Compares: "each undecided reservation with the indexes that its status calls for",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckLeftoverMember, Level: LevelSet,
		Compares: "each decided reservation with the indexes",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckUserMarkerMismatch, Level: LevelSet,
		Compares: "each reservation with the marker of its user",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckRequestResultMismatch, Level: LevelSet,
		Compares: "each reservation with the result of its request, each result with the contract",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckMissingTTL, Level: LevelSet,
		Compares: "the expiry of each hash, and of the scope's own keys, with its retention",
		Cost:     costScanned, Repair: RepairManual,
	},
	{
		ID: CheckOrderRenumbered, Level: LevelSet,
		Compares: "the number of each order with those that its claim and Redis have noted",
		Cost:     costScanned, Repair: RepairAutomatic,
	},
	{
		ID: CheckCancelledHoldsStock, Level: LevelSet,
		Compares: "each cancelled order with its reservation",
		Cost:     costScanned, Repair: RepairAutomatic,
		needs: needs{orders: true, sold: true}, // they show which units have left a rolled version
	},
}
