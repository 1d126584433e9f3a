// Package fiveshops tests `reconciler check` and `reconciler adopt` on five shops that keep their orders in different ways.
// Their tables are in testdata. The package has only tests.
package fiveshops
