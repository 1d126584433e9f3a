package tabular

import (
	"fmt"
	"io"
	"os"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/term"
)

// Escaping returns a writer through which no text can control a terminal, whatever its format. A control character
// arrives as an escape such as \u001b, so JSON keeps its meaning. A pipe or a file is returned as it is.
func Escaping(stream io.Writer) io.Writer {
	file, isFile := stream.(*os.File)
	if !isFile || !term.IsTerminal(int(file.Fd())) {
		return stream
	}

	return &escaper{to: stream}
}

type escaper struct {
	to      io.Writer
	pending []byte // the start of a character whose rest comes with the next write
}

func (e *escaper) Write(p []byte) (int, error) {
	const byteOrderMark = '\uFEFF'

	e.pending = append(e.pending, p...)
	escaped := make([]byte, 0, len(e.pending))

	for utf8.FullRune(e.pending) {
		r, size := utf8.DecodeRune(e.pending)
		e.pending = e.pending[size:]

		switch {
		case r == '\r': // CSV has one before each line feed, and a terminal needs none
		case unicode.IsGraphic(r), r == '\n', r == '\t', r == byteOrderMark:
			escaped = utf8.AppendRune(escaped, r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				escaped = fmt.Appendf(escaped, `\u%04x`, unit)
			}
		}
	}

	if _, err := e.to.Write(escaped); err != nil {
		return 0, err
	}

	return len(p), nil
}
