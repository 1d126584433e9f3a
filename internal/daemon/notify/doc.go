// Package notify tells operators and programs what needs them. No worker waits for a receiver.
//
// A [Notifier] watches the status summary, and notifications chat services and Alertmanager when it gets worse, when a halt begins, and
// when either is over. A [Webhook] posts each task to a program. Neither stores what it has sent: after a restart, what
// is still wrong is said again. docs/operate/calls.md has the formats.
package notify
