package chart

import (
	"fmt"
	"html"
	"math"
	"strings"
	"time"
)

// Line is a chart of one number over time. Its scale begins at zero.
type Line struct {
	ID          string // unique on the page: letters, digits, -
	Title       string // for assistive technology; a page shows a heading of its own
	Description string
	None        string // written if there are no points
	From, To    time.Time
	Gap         time.Duration // the line breaks between points that are further apart
	Points      []Point
	Class       int                  // number in the palette
	Format      func(float64) string // writes a value of the scale
	// Clock is a layout for the times below the chart, which then stay UTC. Empty: hours and minutes.
	Clock string
}

// Point is a number at one moment.
type Point struct {
	At    time.Time
	Value float64
}

const (
	lineTop    = 18.0
	lineHeight = 80.0
	lineBase   = lineTop + lineHeight
	lineBottom = 20.0
)

// SVG draws the chart. Times are UTC, and carry data-clock so that a script can show them in the reader's zone.
func (l Line) SVG() string {
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" role="img" viewBox="0 0 %s %s" aria-labelledby="%[3]s-title %[3]s-desc" xmlns="http://www.w3.org/2000/svg">`,
		px(width), px(lineBase+lineBottom), html.EscapeString(l.ID))
	fmt.Fprintf(&s, `<title id="%[1]s-title">%[2]s</title><desc id="%[1]s-desc">%[3]s</desc>`,
		html.EscapeString(l.ID), html.EscapeString(l.Title), html.EscapeString(l.Description))
	fmt.Fprintf(&s, `<path class="c-axis" d="M0 %sH%s"/>`, px(lineBase), px(width))
	if len(l.Points) == 0 {
		fmt.Fprintf(&s, `<text class="c-none" x="0" y="%s">%s</text></svg>`, px(lineTop+lineHeight/2), html.EscapeString(l.None))
		return s.String()
	}
	top := 1.0
	for _, p := range l.Points {
		top = max(top, math.Ceil(p.Value))
	}
	fmt.Fprintf(&s, `<path class="c-axis" stroke-dasharray="2 4" d="M0 %sH%s"/><text class="c-value" x="0" y="12">%s</text>`,
		px(lineTop), px(width), html.EscapeString(l.Format(top)))
	start := 0
	for i, p := range l.Points {
		if i+1 == len(l.Points) || l.Points[i+1].At.Sub(p.At) > l.Gap {
			l.stretch(&s, l.Points[start:i+1], top)
			start = i + 1
		}
	}
	for i, anchor := range []string{"start", "middle", "end"} {
		at := l.From.Add(l.To.Sub(l.From) * time.Duration(i) / 2).UTC()
		if l.Clock != "" {
			fmt.Fprintf(&s, `<text class="c-value" x="%s" y="%s" text-anchor="%s">%s</text>`, l.x(at), px(lineBase+15), anchor, html.EscapeString(at.Format(l.Clock)))
			continue
		}
		fmt.Fprintf(&s, `<text class="c-value" x="%s" y="%s" text-anchor="%s"><title>%[5]s UTC</title><tspan data-clock="%[4]s">%[5]s</tspan></text>`,
			l.x(at), px(lineBase+15), anchor, at.Format(time.RFC3339), at.Format("15:04"))
	}
	return s.String() + "</svg>"
}

// stretch draws points that have no gap between them, and the area below.
func (l Line) stretch(s *strings.Builder, points []Point, top float64) {
	corners := make([]string, len(points))
	for i, p := range points {
		corners[i] = l.x(p.At) + " " + px(lineBase-lineHeight*max(p.Value, 0)/top)
	}
	path := "M" + strings.Join(corners, "L")
	fmt.Fprintf(s, `<path class="%s" opacity=".14" d="%sV%sH%sZ"/>`, class(l.Class), path, px(lineBase), l.x(points[0].At))
	fmt.Fprintf(s, `<path class="c-line c-line-%d" d="%sh0"/>`, l.Class%palette, path) // h0 makes a single point a dot
}

func (l Line) x(at time.Time) string {
	return px(width * float64(at.Sub(l.From)) / float64(max(l.To.Sub(l.From), 1)))
}
