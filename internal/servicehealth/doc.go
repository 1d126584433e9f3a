// Package servicehealth holds what the probes read from Redis, PostgreSQL and RocketMQ. It does no I/O.
//
// The stores fill it in, the daemon exports it as metrics, and package doctor judges it. No probe uses KEYS, SCAN
// or MONITOR, resets a counter, or gets slower as the data grows.
package servicehealth
