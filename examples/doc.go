// Package examples holds gateways and order consumers to copy from. Its tests
// run them as processes on real services, beside the daemon.
package examples
