package config

// These limits have exemptions, without which the defaults would hold up a normal sale. An operator who tightens one wants
// it kept, so it loses them. Loosening a limit never does.

// Hard reports whether the limit applies even while the shop's table shows its restocks. One tighter part is enough:
// 80% with a minimum of 5 allows a bucket of 10 units only 8 returns, where the default allows 20.
func (m MaxReturn) Hard() bool {
	usual := Default().Returns.MaxReturn
	return m.Percent < usual.Percent || m.Min < usual.Min || m.Window > usual.Window
}

// LimitsRestores reports whether max_repairs also applies to restoring what Redis has lost.
func (r Reconcile) LimitsRestores() bool { return r.MaxRepairs < Default().Reconcile.MaxRepairs }
