// Package breakages proves that the tests have teeth. breakages.yaml lists deliberate faults in
// the product, each with the test that has to catch it. `make breakages` plants them one by one
// in a copy of the checkout.
package breakages
