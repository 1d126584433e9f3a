// Package servicehealth defines what Redis, PostgreSQL and RocketMQ report about their own health. It does no I/O.
//
// The stores fill it in, the daemon exports it as metrics, and package doctor judges it. No probe uses KEYS, SCAN
// or MONITOR, resets a counter, or gets slower as the data grows.
package servicehealth
