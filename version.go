// Package reconciler tells which release of the reconciler this source is.
package reconciler

import (
	_ "embed"
	"strings"
)

//go:embed VERSION
var version string

// Version is the content of the file VERSION: "1.2.0" in a release, and "1.3.0-dev" on the way to
// the next one. It comes from a file because a clone may have no tags.
func Version() string { return strings.TrimSpace(version) }
