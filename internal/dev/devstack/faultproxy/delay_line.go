package faultproxy

import (
	"bytes"
	"errors"
	"net"
	"os"
	"time"
)

// maxWaiting is how many chunks a delay line holds, which is at most 4 MiB. The rest waits in the sender.
const maxWaiting = 256

// An arrival is the result of one read.
type arrival struct {
	data []byte
	err  error
	at   time.Time
}

// A delayLine reads ahead while a chunk is delayed, to note when the following chunks arrive.
// Without a delay, it reads only on demand.
type delayLine struct {
	from    net.Conn
	buf     []byte
	waiting []arrival
	ended   bool
}

func newDelayLine(from net.Conn) *delayLine {
	return &delayLine{from: from, buf: make([]byte, chunk)}
}

// next returns the oldest chunk, and waits for one if the line is empty.
func (l *delayLine) next() arrival {
	if len(l.waiting) == 0 {
		l.read()
	}

	oldest := l.waiting[0]
	l.waiting[0] = arrival{}
	l.waiting = l.waiting[1:]

	return oldest
}

// fillUntil reads until the time has come, the line is full or the stream has ended.
func (l *delayLine) fillUntil(due time.Time) {
	if !time.Now().Before(due) {
		return
	}

	_ = l.from.SetReadDeadline(due) // fails only on a closed connection, which the read reports
	for !l.ended && len(l.waiting) < maxWaiting && time.Now().Before(due) {
		l.read()
	}

	_ = l.from.SetReadDeadline(time.Time{})
}

// read adds a chunk to the line, unless the deadline of fillUntil passes first.
func (l *delayLine) read() {
	n, err := l.from.Read(l.buf)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return
	}

	l.waiting = append(l.waiting, arrival{data: bytes.Clone(l.buf[:n]), err: err, at: time.Now()})
	l.ended = err != nil
}
