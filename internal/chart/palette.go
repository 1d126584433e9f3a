package chart

import _ "embed" // the palette

// Palette defines the light and dark colours of our pages and charts as CSS custom properties.
//
//go:embed palette.css
var Palette string
