//go:build matrix

package lua_test

import "testing"

func TestMatrixHotScriptsActAsReleased(t *testing.T) {
	onEach(t, func(w *world) { compareWithReleased(w, 5000) })
}
