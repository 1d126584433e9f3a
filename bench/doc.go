// Package bench measures the reconciler beside reference loops and other job queues, on real services.
// It is a module of its own, so that those do not become dependencies of the product.
//
// `make bench` runs it and writes bench/daemon-results.md. Each test records rows of that page, and fails if
// one breaks its bound. A test that fails or panics loses only its own rows.
//
// A subset prints its rows and publishes nothing: `make bench TESTFLAGS='-run MediumShop/River'`.
package bench
