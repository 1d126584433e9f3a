package stockcount

import (
	"errors"
	"testing"
)

func TestCursorIsOfOneServer(t *testing.T) {
	t.Parallel()
	type page struct {
		server   string
		position uint64
	}
	for name, c := range map[string]struct {
		pages  []page
		want   Cursor
		usable int // pages
		err    bool
	}{
		"one page":    {[]page{{"a", 0}}, Cursor{Server: "a", End: true}, 1, false},
		"three pages": {[]page{{"a", 7}, {"a", 3}, {"a", 0}}, Cursor{Server: "a", End: true}, 3, false},
		// Nothing was read yet that another server could place elsewhere.
		"another server at the start": {[]page{{"b", 5}}, Cursor{Server: "b", Position: 5}, 1, false},
		"another server later":        {[]page{{"a", 7}, {"b", 3}}, Cursor{Anew: 1}, 1, false},
		// It says that it is at the end; that is another table's end.
		"another server at the end": {[]page{{"a", 7}, {"b", 0}}, Cursor{Anew: 1}, 1, false},
		"there and back":            {[]page{{"a", 7}, {"b", 3}, {"a", 7}, {"a", 0}}, Cursor{Server: "a", Anew: 1, End: true}, 3, false},
		"back and forth": {
			[]page{{"a", 7}, {"b", 3}, {"b", 3}, {"a", 7}, {"a", 7}, {"b", 3}, {"b", 3}, {"a", 7}, {"a", 7}, {"b", 3}, {"b", 3}, {"a", 7}},
			Cursor{Server: "b", Position: 3, Anew: maxAnew},
			6, true,
		},
	} {
		var cursor Cursor
		usable := 0
		var err error
		for _, p := range c.pages {
			var ok bool
			if cursor, ok, err = cursor.Next(p.server, p.position); ok {
				usable++
			}
		}
		_, changing := errors.AsType[*ServersChangeError](err)
		if cursor != c.want || usable != c.usable || changing != c.err {
			t.Errorf("%s: %+v, %d pages, %v; want %+v, %d pages, an error: %v", name, cursor, usable, err, c.want, c.usable, c.err)
		}
	}
}
