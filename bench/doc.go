// Package bench measures the reconciler beside reference loops and other job queues, on real services.
// It is a module of its own, so that those do not become dependencies of the product.
//
// `make bench` runs it and writes bench/daemon-results.md. Each test records rows of that page, and fails if
// one breaks its bound. Only the tests that mostly wait run in parallel, after all others.
package bench
