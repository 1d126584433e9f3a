// Package notify sends notifications to operators and programs. No worker waits for a receiver.
//
// A [Notifier] polls the status summary. It notifies chat services and Alertmanager when the summary gets worse, when a halt
// begins, and when either ends. A [Webhook] posts each task to a program. Neither stores what it has sent, so unresolved
// problems are reported again after a restart. docs/reference/formats.md has the formats.
package notify
