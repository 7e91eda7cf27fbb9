package inspect

import (
	"bufio"
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
)

type vector [3]float64

// maxDrawn bounds the triangles that a thumbnail shows; a larger model has none.
const maxDrawn = 1_000_000

// mesh collects the geometry of a model, with y up.
type mesh struct {
	low, high vector
	points    int
	triangles int64
	drawn     [][3]vector
}

// include extends the bounding box.
func (m *mesh) include(p vector) {
	if m.points++; m.points == 1 {
		m.low, m.high = p, p
	}
	for axis := range p {
		m.low[axis], m.high[axis] = min(m.low[axis], p[axis]), max(m.high[axis], p[axis])
	}
}

// report records a model's measurements and picture.
func (m *mesh) report(f *file) error {
	for axis := range m.low {
		f.Extent = max(f.Extent, m.high[axis]-m.low[axis])
	}
	if m.points == 0 {
		return errors.New("it has no geometry")
	}
	if math.IsNaN(f.Extent) || math.IsInf(f.Extent, 0) {
		return errors.New("its coordinates are not finite")
	}
	f.measure("extent", f.Extent)
	f.count("triangles", m.triangles)
	if m.triangles > 0 && int64(len(m.drawn)) == m.triangles && f.Extent > 0 {
		f.picture = m.render()
	}
	return nil
}

// render draws the triangles with flat shading, from the front, right and above.
func (m *mesh) render() image.Image {
	const side = thumbnailSide
	const maxFilled = 1 << 27 // pixels tested, however large the triangles are
	sinTurn, cosTurn := math.Sincos(-0.6)
	sinTilt, cosTilt := math.Sincos(0.45)
	scale := 0.98 * side / math.Hypot(math.Hypot(m.high[0]-m.low[0], m.high[1]-m.low[1]), m.high[2]-m.low[2])
	project := func(p vector) vector {
		for axis := range p {
			p[axis] = (p[axis] - (m.low[axis]+m.high[axis])/2) * scale
		}
		x, z := cosTurn*p[0]+sinTurn*p[2], cosTurn*p[2]-sinTurn*p[0]
		return vector{side/2 + x, side/2 - (cosTilt*p[1] - sinTilt*z), sinTilt*p[1] + cosTilt*z}
	}
	pixel := func(x float64) int { return int(min(max(x, 0), side-1)) }
	out, nearest, filled := blank(side, side), slices.Repeat([]float64{math.Inf(-1)}, side*side), 0
	for _, t := range m.drawn {
		a, b, c := project(t[0]), project(t[1]), project(t[2])
		u, v := vector{b[0] - a[0], b[1] - a[1], b[2] - a[2]}, vector{c[0] - a[0], c[1] - a[1], c[2] - a[2]}
		normal := vector{u[1]*v[2] - u[2]*v[1], u[2]*v[0] - u[0]*v[2], u[0]*v[1] - u[1]*v[0]}
		if !(math.Abs(normal[2]) > 0) || math.IsInf(normal[2], 0) || filled > maxFilled {
			continue
		}
		light := 0.3 + 0.7*math.Abs(-0.36*normal[0]-0.48*normal[1]+0.8*normal[2])/math.Hypot(math.Hypot(normal[0], normal[1]), normal[2])
		shade := color.RGBA{uint8(130 * light), uint8(160 * light), uint8(205 * light), 255}
		for y := pixel(min(a[1], b[1], c[1])); y <= pixel(max(a[1], b[1], c[1])); y++ {
			for x := pixel(min(a[0], b[0], c[0])); x <= pixel(max(a[0], b[0], c[0])); x++ {
				filled++
				dx, dy := float64(x)+0.5-a[0], float64(y)+0.5-a[1]
				s, r := (dx*v[1]-dy*v[0])/normal[2], (dy*u[0]-dx*u[1])/normal[2]
				if z := a[2] + s*u[2] + r*v[2]; s >= 0 && r >= 0 && s+r <= 1 && z > nearest[y*side+x] {
					nearest[y*side+x] = z
					out.SetRGBA(x, y, shade)
				}
			}
		}
	}
	return out
}

// statements calls each with the words of every line of an OBJ or MTL file.
func statements(in io.Reader, each func(keyword string, words []string) error) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	for n := 1; lines.Scan(); n++ {
		line, _, _ := strings.Cut(strings.TrimPrefix(lines.Text(), "\ufeff"), " #")
		if words := strings.Fields(line); len(words) > 1 {
			if err := each(words[0], words[1:]); err != nil {
				return fmt.Errorf("line %d: %w", n, err)
			}
		}
	}
	return lines.Err()
}

func openOBJ(f *file) error {
	if f.size > maxRead {
		return fmt.Errorf("it has more than %d MiB", maxRead>>20)
	}
	var m mesh
	var vertices []vector
	err := statements(f.in, func(keyword string, words []string) (err error) {
		switch keyword {
		case "v":
			var p vector
			for axis := range p {
				if p[axis], err = strconv.ParseFloat(words[min(axis, len(words)-1)], 64); err != nil || len(words) < 3 {
					return errors.New("a vertex needs three numbers")
				}
			}
			vertices = append(vertices, p)
			m.include(p)
		case "f":
			return m.face(vertices, words)
		case "mtllib":
			if _, err := f.refer(f.name, strings.Join(words, " ")); err == nil { // one name with spaces
				words = []string{strings.Join(words, " ")}
			}
			for _, library := range words {
				if err := f.openMaterials(library); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.report(f)
}

// face adds a polygon of an OBJ file, as a fan of triangles.
func (m *mesh) face(vertices []vector, corners []string) error {
	var t [3]vector
	for k, corner := range corners {
		number, _, _ := strings.Cut(corner, "/")
		i, err := strconv.Atoi(number)
		if i < 0 {
			i += len(vertices) + 1
		}
		if err != nil || i < 1 || i > len(vertices) {
			return fmt.Errorf("there is no vertex %.20q", number)
		}
		if t[1], t[2] = t[2], vertices[i-1]; k == 0 {
			t[0] = t[2]
		}
		if k < 2 {
			continue
		}
		if m.triangles++; len(m.drawn) < maxDrawn {
			m.drawn = append(m.drawn, t)
		}
	}
	return nil
}

// openMaterials records a material library and its textures.
func (f *file) openMaterials(reference string) error {
	name, err := f.refer(f.name, reference)
	if err != nil {
		return err
	}
	in, err := f.folder.Open(name)
	if err != nil {
		return err
	}
	defer in.Close()
	err = statements(in, func(keyword string, words []string) error {
		if keyword = strings.ToLower(keyword); !strings.HasPrefix(keyword, "map_") && !slices.Contains([]string{"bump", "disp", "decal", "norm", "refl"}, keyword) {
			return nil
		}
		// Each option has one value, or several numbers. The rest is the name, which may have spaces.
		for len(words) > 2 && strings.HasPrefix(words[0], "-") {
			for words = words[2:]; len(words) > 1; words = words[1:] {
				if _, notNumber := strconv.ParseFloat(words[0], 64); notNumber != nil {
					break
				}
			}
		}
		_, err := f.refer(name, strings.Join(words, " "))
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
