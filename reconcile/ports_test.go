package reconcile

import (
	"reflect"
	"strings"
	"testing"
)

// An exported field would freeze the ledger's type with the next release.
func TestAVersionPublishesNoTypeOfTheLedger(t *testing.T) {
	t.Parallel()
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Version]()) {
		if field.IsExported() && strings.HasSuffix(field.Type.PkgPath(), "internal/rules/ledger") {
			t.Errorf("Version.%s is a %s", field.Name, field.Type)
		}
	}
}
