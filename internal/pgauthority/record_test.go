package pgauthority

import "testing"

func TestWhomARecordExcludes(t *testing.T) {
	t.Parallel()
	recorded := Reading{Text: Record{Server{-7, 16384, 2, "abc"}, 99, "r 1"}.Encode()}
	for name, c := range map[string]struct {
		server   Server
		excluded bool
	}{
		"the same":                {Server{-7, 16384, 2, "abc"}, false},
		"a later timeline":        {Server{-7, 16384, 3, "abc"}, false},
		"WAL functions refused":   {Server{-7, 16384, 0, "abc"}, false},
		"an earlier timeline":     {Server{-7, 16384, 1, "abc"}, true},
		"another system":          {Server{8, 16384, 3, "abc"}, true},
		"another database":        {Server{-7, 16385, 2, "abc"}, true},
		"an older copy, promoted": {Server{-7, 16384, 3, ""}, true},
	} {
		if got := recorded.Excludes(c.server); got != c.excluded {
			t.Errorf("%s: excluded %t", name, got)
		}
	}
	for _, damaged := range []string{"x", "0/0/0/", "0/0/0/ 4294967296 ", "00/0/0/ 0 "} {
		if !(Reading{Text: damaged}).Excludes(Server{}) {
			t.Errorf("the note %q admits a server", damaged)
		}
	}
}

func TestWhenAScopeIsFencedAgain(t *testing.T) {
	t.Parallel()
	server, promoted := Server{1, 2, 1, ""}, Server{1, 2, 2, ""}
	released := Reading{Text: Record{server, 10, "r1"}.Encode(), Released: true}
	untouched := Reading{Text: Record{server, 10, ""}.Encode()}
	for name, c := range map[string]struct {
		reading   Reading
		now       Record
		fenceKept bool
		want      string
	}{
		"no note, no release":     {Reading{}, Record{server, 10, ""}, false, ""},
		"no note, releases":       {Reading{Released: true}, Record{server, 10, "r1"}, false, ""},
		"a newer fence":           {released, Record{server, 10, "r2"}, true, ""},
		"the last fence is gone":  {released, Record{server, 10, "r0"}, false, CauseClaimsLost},
		"a new table":             {released, Record{server, 11, "r1"}, true, CauseClaimsLost},
		"a new table, no release": {untouched, Record{server, 11, ""}, false, ""},
		"a later timeline":        {released, Record{promoted, 10, "r1"}, true, CauseTimeline},
	} {
		if got := c.reading.Doubt(c.now, c.fenceKept); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
