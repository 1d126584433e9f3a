// Package worker holds the code that all workers share: fair, bounded paging through due reservations, applying decisions,
// and counting the results.
package worker
