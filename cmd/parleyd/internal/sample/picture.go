package sample

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"math"
)

const (
	mapWidth  = 720
	mapHeight = 400
	// The trail runs from left to right between these columns.
	trailStart = 150
	trailEnd   = 545
)

// The colours of the map. Each of the terrain's colours is one contour interval high, starting with the lake.
var (
	terrain = []color.RGBA{
		rgb(0xa9, 0xd3, 0xe8), rgb(0xcf, 0xe5, 0xc0), rgb(0xd9, 0xe9, 0xc6), rgb(0xe4, 0xec, 0xcc),
		rgb(0xed, 0xec, 0xd0), rgb(0xf0, 0xe6, 0xcb), rgb(0xeb, 0xdc, 0xc2), rgb(0xe6, 0xd5, 0xbf),
		rgb(0xf6, 0xf2, 0xea),
	}
	contour = rgb(0xa3, 0xa5, 0x85)
	trail   = rgb(0xd6, 0x45, 0x33)
	white   = rgb(0xff, 0xff, 0xff)
)

// trailMap draws a contour map with a trail from a lake to a summit, as a PNG.
func trailMap() []byte {
	picture := image.NewRGBA(image.Rect(0, 0, mapWidth, mapHeight))
	for y := range mapHeight {
		for x := range mapWidth {
			picture.SetRGBA(x, y, mapColour(float64(x), float64(y)))
		}
	}
	var b bytes.Buffer
	_ = png.Encode(&b, picture) // writing to a buffer cannot fail
	return b.Bytes()
}

// mapColour paints one pixel: the terrain, its contour lines, the trail, and a marker at each end of the trail.
func mapColour(x, y float64) color.RGBA {
	height := elevation(x, y)
	c := terrain[max(0, min(int(height), len(terrain)-1))]
	if height > 0.5 {
		slope := math.Hypot(elevation(x+1, y)-height, elevation(x, y+1)-height)
		c = paint(c, contour, math.Abs(height-math.Round(height))/slope, 0.4)
	}
	if trailStart <= x && x <= trailEnd {
		distance := math.Abs(y-trailAt(x)) / math.Hypot(1, trailAt(x+0.5)-trailAt(x-0.5))
		c = paint(paint(c, white, distance, 4.5), trail, distance, 2.5)
	}
	for _, end := range []float64{trailStart, trailEnd} {
		distance := math.Hypot(x-end, y-trailAt(end))
		c = paint(paint(paint(c, white, distance, 12), trail, distance, 10), white, distance, 4)
	}
	return c
}

// elevation returns the height of the terrain in contour intervals.
func elevation(x, y float64) float64 {
	hill := func(atX, atY, radius float64) float64 {
		return math.Exp(-math.Pow(math.Hypot(x-atX, y-atY)/radius, 2))
	}
	ripples := 0.25*math.Sin(x/37+y/53) + 0.2*math.Sin(y/29-x/71)
	return 1.9 + 6.6*hill(545, 125, 150) + 3.2*hill(230, 50, 110) - 2.4*hill(70, 350, 120) + ripples
}

// trailAt returns the row in which the trail crosses a column.
func trailAt(x float64) float64 { return 355 - 0.42*x + 22*math.Sin((x-trailEnd)/31) }

// paint draws an anti-aliased shape over a colour. The shape covers everything within radius of its centre line.
func paint(under, over color.RGBA, distance, radius float64) color.RGBA {
	opacity := max(0, min(radius+0.5-distance, 1))
	mix := func(a, b uint8) uint8 { return uint8(float64(a) + opacity*(float64(b)-float64(a))) }
	return rgb(mix(under.R, over.R), mix(under.G, over.G), mix(under.B, over.B))
}

func rgb(r, g, b uint8) color.RGBA { return color.RGBA{R: r, G: g, B: b, A: 0xff} }
