package inspect

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// This file reads Wavefront OBJ models. An OBJ file is text with one statement per line: "v X Y Z" defines a vertex,
// "f 1 2 3" a face by the numbers of its vertices, and "mtllib NAME" names a material library. The library is an MTL
// file with the same syntax, whose statements such as "map_Kd OPTIONS NAME" name textures.
//
// A reference to a file is plain if it is a relative path that any program can resolve. A statement with any other
// reference, such as an absolute path from the author's machine, gets an Edit that rewrites it in the stored copy.

// statement is a line of an OBJ or MTL file, with its continuations. rest is the text after the keyword. The statement
// lies between the byte offsets from and to.
type statement struct {
	keyword, rest string
	from, to      int64
}

// scanStatements calls visit for each statement that has arguments and whose keyword is wanted.
func scanStatements(in io.Reader, wanted func(keyword string) bool, visit func(*statement) error) error {
	// The split function tracks the offsets of the current and the next line in the file, which edits need.
	var lineStart, nextStart int64
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	lines.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		n, line, err := bufio.ScanLines(data, atEnd)
		lineStart = nextStart
		nextStart += int64(n)
		return n, line, err
	})

	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "\ufeff"))
		from := lineStart
		keywordEnd := strings.IndexFunc(line, unicode.IsSpace)
		if keywordEnd < 0 || !wanted(line[:keywordEnd]) {
			continue
		}

		// A trailing backslash continues the statement on the next line, unless it is in a comment.
		for ; strings.HasSuffix(line, `\`) && !strings.Contains(line, " #") && len(line) < 1<<16 && lines.Scan(); n++ {
			line = line[:len(line)-1] + " " + strings.TrimSpace(lines.Text())
		}

		err := visit(&statement{
			keyword: line[:keywordEnd],
			rest:    strings.TrimSpace(line[keywordEnd:]),
			from:    from,
			to:      lineStart + int64(len(lines.Bytes())),
		})
		if err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}

	return lines.Err()
}

// openOBJ measures a model's geometry, and records its material libraries and their textures.
func openOBJ(f *file) error {
	if f.size > maxRead {
		return fmt.Errorf("it has more than %d MiB", maxRead>>20)
	}

	var m mesh
	var vertices []vector
	err := scanStatements(f.in, func(keyword string) bool {
		return keyword == "v" || keyword == "f" || keyword == "mtllib"
	}, func(s *statement) error {
		arguments, _, _ := strings.Cut(" "+s.rest, " #") // without a comment
		words := strings.Fields(arguments)
		switch {
		case s.keyword == "mtllib":
			return f.openLibraries(s)
		case s.keyword == "f":
			return m.addFace(vertices, words)
		case len(words) > 0: // a vertex
			vertex, err := parseVertex(words)
			vertices = append(vertices, vertex)
			return err
		}

		return nil
	})
	if err != nil {
		return err
	}

	// Vertices that no face uses are invisible, so they count only in a model without faces.
	for i := 0; m.triangles == 0 && i < len(vertices); i++ {
		m.include(vertices[i])
	}
	return m.report(f)
}

// parseVertex reads X, Y and Z from the arguments of a v statement, and ignores any others.
func parseVertex(words []string) (p vector, err error) {
	for axis := range p {
		if axis < len(words) {
			p[axis], err = strconv.ParseFloat(words[axis], 64)
		}
		if axis >= len(words) || err != nil {
			return p, errors.New("a vertex needs three numbers")
		}
	}
	return p, nil
}

// addFace adds a polygon of an OBJ file, as a fan of triangles: from the third on, each corner forms one with the first
// corner and the previous one. A corner is written VERTEX or VERTEX/TEXTURE/NORMAL.
func (m *mesh) addFace(vertices []vector, corners []string) error {
	var triangle [3]vector
	for k, corner := range corners {
		number, _, _ := strings.Cut(corner, "/")
		i, err := strconv.Atoi(number)

		// Vertices are numbered from 1. A negative number counts back from the latest vertex.
		if i < 0 {
			i += len(vertices) + 1
		}
		if err != nil || i < 1 || i > len(vertices) {
			return fmt.Errorf("there is no vertex %.20q", number)
		}

		triangle[1] = triangle[2]
		triangle[2] = vertices[i-1]
		if k == 0 {
			triangle[0] = triangle[2]
		}

		m.include(triangle[2])
		if k < 2 {
			continue
		}
		m.triangles++
		if len(m.drawn) < maxDrawn {
			m.drawn = append(m.drawn, triangle)
		}
	}

	return nil
}

var (
	// leadingOptions matches the options before a texture's name, each with one value or up to three numbers, as in
	// "-clamp on -s 1 1 1 ".
	leadingOptions = regexp.MustCompile(`^(-[a-z]+\s+\S+\s+([-+.\d][-+.\deE]*\s+){0,2})*`)
	// nameEnd matches where a name may end: at a comment, at an option or at the end of the text.
	nameEnd = regexp.MustCompile(`(^|\s+)#|\s+-[a-z]+\s|$`)
	// libraryName matches one of several names: a quoted text, or a word.
	libraryName = regexp.MustCompile(`"[^"]+"|\S+`)
)

// splitName splits text into a file's name and the options after it, without a comment. A name may itself contain
// spaces, # and -, so it is the longest that exists, or else the shortest. For example, "a #1.png # old" gives
// "a #1.png" if that file exists, and otherwise "a". referrer is the file that contains the text.
func (f *file) splitName(referrer, text string) (name, options string) {
	for _, end := range slices.Backward(nameEnd.FindAllStringIndex(text, 16)) {
		name = text[:end[0]]
		options, _, _ = strings.Cut(text[end[0]:], "#")
		if f.locate(referrer, name) != "" {
			break
		}
	}
	return name, strings.TrimSpace(options)
}

// openLibraries records the material libraries of a statement: one whose name may have spaces, or several.
func (f *file) openLibraries(s *statement) error {
	written, _ := f.splitName(f.name, s.rest)
	references := []string{written}
	edited := false
	// If no file has the whole text as its name, the text lists several.
	if f.locate(f.name, written) == "" {
		references = libraryName.FindAllString(written, -1)
	}

	for i, reference := range references {
		known := len(f.References)
		name, plain := f.addReference(f.name, reference)
		references[i] = plain
		edited = edited || !isPlain(reference, plain)

		// Scan a library for textures only the first time that it is referred to.
		if len(f.References) > known {
			if err := f.openMaterials(name); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}

	if edited {
		f.Edits[f.name] = append(f.Edits[f.name], Edit{s.from, s.to, "mtllib " + strings.Join(references, "\nmtllib ")})
	}
	return nil
}

// isTextureKeyword reports whether an MTL statement names a texture. map_aat takes on or off instead of a file.
func isTextureKeyword(keyword string) bool {
	keyword = strings.ToLower(keyword)
	return (strings.HasPrefix(keyword, "map_") && keyword != "map_aat") ||
		slices.Contains([]string{"bump", "disp", "decal", "norm", "refl"}, keyword)
}

// openMaterials records the textures of a material library.
func (f *file) openMaterials(library string) error {
	in, err := f.folder.Open(library)
	if err != nil {
		return err
	}
	defer in.Close()

	return scanStatements(in, isTextureKeyword, func(s *statement) error {
		optionsBefore := leadingOptions.FindString(s.rest)
		written, optionsAfter := f.splitName(library, s.rest[len(optionsBefore):])
		if written == "" {
			return nil
		}

		// Most programs take the end of the line for the name, so options move to the front.
		if _, plain := f.addReference(library, written); !isPlain(written, plain) || optionsAfter != "" {
			f.Edits[library] = append(f.Edits[library], Edit{
				s.from,
				s.to,
				strings.Join(strings.Fields(s.keyword+" "+optionsBefore+optionsAfter), " ") + " " + plain,
			})
		}
		return nil
	})
}
