package tabular

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

// bareCommand is a command without quotes around it, up to the value of its last flag.
const bareCommand = `reconciler( [\w.:/-]+){0,3}?( --[a-z-]+( "[^"]*"| [\w+/][!-~]*)?)+`

// unbroken is what a line is not broken within: a word, code in backticks, a command, or a Chinese character, with the
// punctuation and blanks after it.
var unbroken = regexp.MustCompile("(\\p{Han}|(`[^`]*`|\"reconciler [^\"]*\"|" + bareCommand + "|[^\\p{Han} ，。；：、？）])+)[，。；：、？）]* *|.")

// TerminalWidth is 0 for a pipe or a file, whose lines programs read.
func TerminalWidth(stream io.Writer) int {
	file, isFile := stream.(*os.File)
	if !isFile {
		return 0
	}

	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil {
		return 0
	}

	return width
}

// Wrap breaks each line of a text so that it fits a width, unless that is 0. Further lines are indented a little more than
// the first. Unlike go-pretty's wrapping, it keeps indents and breaks Chinese, which has no blanks.
//
// A command or path that is too long stays whole on its own line: pasted in two halves, it could run without its last flags.
func Wrap(text string, width int) string {
	if width <= 0 {
		return text
	}

	var lines []string
	for whole := range strings.SplitSeq(text, "\n") {
		indent := strings.Repeat(" ", min(len(whole)-len(strings.TrimLeft(whole, " "))+2, width/2))
		lines = append(lines, fill(unbroken.FindAllString(whole, -1), width, indent)...)
	}

	return strings.Join(lines, "\n")
}

// fill puts as many words on each line as fit, and at least one. The lines after the first start with indent.
func fill(words []string, width int, indent string) (lines []string) {
	line := ""
	for _, word := range words {
		if strings.TrimSpace(line) != "" && runewidth.StringWidth(line+strings.TrimRight(word, " ")) > width {
			lines = append(lines, strings.TrimRight(line, " "))
			line = indent
		}
		line += word
	}

	return append(lines, strings.TrimRight(line, " "))
}
