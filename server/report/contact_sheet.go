package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"image"
	"image/color"
	"image/png"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/basicfont"
	"golang.org/x/image/math/fixed"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// ContactSheet shows samples next to their scenarios, so that a user can inspect a generator's output before spending
// compute on it.
type ContactSheet struct {
	Title, Subtitle string
	Samples         []Contact
	// InPairs keeps each two samples side by side on the HTML page.
	InPairs bool
}

// Contact is one sample of a sheet.
type Contact struct {
	Picture       []byte            // a PNG; nil if the sample has no image
	Text          []api.PreviewTurn // shown if there is no image; see [Excerpt]
	Width, Height int               // image size in pixels
	Facts         []Fact            // factors, then derived labels
	Files         []string          // the members, with their sizes
	Problem       string            // validation error, if any
}

// NewContact returns a sample's entry without facts: its files, and a thumbnail of that size or else an excerpt of its
// text. An image that cannot be decoded is the entry's Problem.
func NewContact(members []loop.Member, size int) Contact {
	var c Contact
	c.Files = lists.Map(members, func(m loop.Member) string { return m.Ext + " " + humanize.Size(int64(len(m.Bytes))) })

	var err error
	c.Picture, c.Width, c.Height, err = Thumbnail(members, size)
	if err != nil {
		c.Problem = err.Error()
	} else if c.Picture == nil {
		c.Text = Excerpt(members, ShownText)
	}
	return c
}

// Fact is a factor or derived label of a sample, with its level or value.
type Fact struct{ Name, Value string }

//go:embed contact_sheet.html
var pages embed.FS

var contactPage = template.Must(template.New("contact_sheet.html").
	Funcs(template.FuncMap{"picture": pngDataURI}).ParseFS(pages, "contact_sheet.html"))

// WriteHTML writes the sheet as a self-contained HTML page.
func (s *ContactSheet) WriteHTML(w io.Writer) error { return contactPage.Execute(w, s) }

// Dimensions of the PNG sheet, in pixels.
const (
	sheetColumns   = 5
	sheetTile      = 176 // the side of a sample's square
	sheetMargin    = 12
	sheetLine      = 15 // the height of a line of text
	sheetCharWidth = 7  // fixed by the font
	sheetLineChars = sheetTile / sheetCharWidth
)

// WritePNG renders the sheet as a PNG, with the samples in rows. It fails if a sample's image is not a PNG.
func (s *ContactSheet) WritePNG(w io.Writer) error {
	// A cell is a square tile with the sample's facts below it. All cells are as tall as the one with most facts.
	columns := min(sheetColumns, max(1, len(s.Samples)))
	lines := 1
	for _, sample := range s.Samples {
		lines = max(lines, len(sample.Facts))
	}

	cell := image.Pt(sheetTile+sheetMargin, sheetTile+sheetMargin+lines*sheetLine+6)
	rows := (len(s.Samples) + columns - 1) / columns
	const headingHeight = 2*sheetMargin + 2*sheetLine // the title and the subtitle, with a margin above and below
	page := image.NewRGBA(image.Rect(0, 0, sheetMargin+columns*cell.X, headingHeight+rows*cell.Y+sheetMargin))

	// Draw the background and the heading.
	draw.Draw(page, page.Bounds(), image.White, image.Point{}, draw.Src)
	pageChars := page.Bounds().Dx() / sheetCharWidth
	drawText(page, sheetMargin, sheetMargin+sheetLine, s.Title, color.Black, pageChars)
	drawText(page, sheetMargin, sheetMargin+2*sheetLine, s.Subtitle, color.Gray{Y: 110}, pageChars)

	for i, sample := range s.Samples {
		column := i % columns
		row := i / columns
		corner := image.Pt(sheetMargin+column*cell.X, headingHeight+row*cell.Y)
		tile := image.Rectangle{Min: corner, Max: corner.Add(image.Pt(sheetTile, sheetTile))}
		draw.Draw(page, tile, image.NewUniform(color.Gray{Y: 235}), image.Point{}, draw.Src)

		if sample.Picture != nil {
			img, err := png.Decode(bytes.NewReader(sample.Picture))
			if err != nil {
				return fmt.Errorf("sample %d: %w", i, err)
			}
			paste(page, tile, img)
		} else if len(sample.Text) > 0 {
			drawTurns(page, tile, sample.Text)
		} else {
			drawText(page, corner.X+8, corner.Y+sheetTile/2, "no image", color.Gray{Y: 110}, sheetLineChars)
		}

		for n, fact := range sample.Facts {
			y := corner.Y + sheetTile + (n+1)*sheetLine
			drawText(page, corner.X, y, fact.Name, color.Gray{Y: 120}, sheetLineChars)
			nameChars := utf8.RuneCountInString(fact.Name) + 1
			drawText(page, corner.X+nameChars*sheetCharWidth, y, fact.Value, color.Black, sheetLineChars-nameChars)
		}
		if sample.Problem != "" {
			drawText(page, corner.X+4, corner.Y+sheetTile-6, sample.Problem, color.RGBA{R: 190, A: 255}, sheetLineChars)
		}
	}

	return png.Encode(w, page)
}

// drawTurns fills a tile with the beginning of each turn of a conversation. The turns share the lines equally.
func drawTurns(page draw.Image, tile image.Rectangle, turns []api.PreviewTurn) {
	const lines = sheetTile / sheetLine
	const maxChars = sheetLineChars - 1
	turns = lists.Head(turns, lines/2) // a turn needs a line for its role, and at least one for its text

	y := tile.Min.Y
	for _, turn := range turns {
		y += sheetLine
		drawText(page, tile.Min.X+4, y, turn.Role, color.Gray{Y: 120}, maxChars)
		text := []rune(strings.Join(strings.Fields(turn.Text), " "))
		textLines := lines/len(turns) - 1
		for line := range slices.Chunk(lists.Head(text, textLines*maxChars), maxChars) {
			y += sheetLine
			drawText(page, tile.Min.X+4, y, string(line), color.Black, maxChars)
		}
	}
}

// ShownText is the size in bytes of a sample's [Excerpt] on a sheet.
const ShownText = 2000

// paste scales an image to fit a tile and centres it. Small images are enlarged by an integer factor without smoothing,
// to show the exact pixels that a model gets.
func paste(page draw.Image, tile image.Rectangle, img image.Image) {
	bounds := img.Bounds()
	longer := max(bounds.Dx(), bounds.Dy(), 1)
	size := image.Pt(max(1, bounds.Dx()*tile.Dx()/longer), max(1, bounds.Dy()*tile.Dy()/longer))
	var scaler draw.Scaler = draw.CatmullRom
	if factor := tile.Dx() / longer; factor >= 2 {
		size = image.Pt(bounds.Dx()*factor, bounds.Dy()*factor)
		scaler = draw.NearestNeighbor
	}
	corner := tile.Min.Add(tile.Size().Sub(size).Div(2))
	scaler.Scale(page, image.Rectangle{Min: corner, Max: corner.Add(size)}, img, bounds, draw.Over, nil)
}

// drawText draws a line of text, truncated to maxChars characters. The font covers only ASCII and draws other
// characters as boxes.
func drawText(page draw.Image, x, y int, text string, colour color.Color, maxChars int) {
	maxChars = max(0, maxChars)
	if utf8.RuneCountInString(text) > maxChars {
		runes := []rune(text)
		text = string(runes[:max(0, maxChars-2)]) + ".."
	}
	d := font.Drawer{Dst: page, Src: image.NewUniform(colour), Face: basicfont.Face7x13, Dot: fixed.P(x, y)}
	d.DrawString(text)
}
