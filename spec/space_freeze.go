package spec

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// MaxAssetLevels is the most assets that become levels of their factor without being named in the document.
const MaxAssetLevels = 256

// FrozenSpace is a space with the results of its asset queries.
type FrozenSpace struct {
	// Space is valid, and Space.Assets describes List. It has no key yet.
	Space loop.Space
	// Document is the space's document, with the levels that were added. Parsing it gives Space.Unfrozen().
	Document []byte
	// List has a line of JSON for each slot, a [loop.ListedAsset].
	List []byte
	// Note has a line for each factor, with the number of its assets.
	Note string
}

// assetRow is a row of an asset query: an asset, and its levels of the matched factors.
type assetRow struct {
	loop.Asset
	Levels []*string `json:"levels"`
	cell   int
}

// FreezeAssets parses a space that draws assets, and runs its queries with run, which returns rows as NDJSON. A factor
// that names no levels, matches no other factor and has few assets gets a level for each. It is an error if a
// scenario could have no asset (C37).
func FreezeAssets(doc []byte, run func(query string) ([]byte, error)) (*FrozenSpace, error) {
	space, err := ParseSpace(doc)
	if err != nil {
		return nil, err
	}
	locate := func(f int, err error) error {
		if fieldErr, ok := errors.AsType[*loop.Error](err); ok {
			return Locate(doc, &loop.Error{Field: indexPath("factors", f) + ".assets", Problem: fieldErr.Problem, Remedy: fieldErr.Remedy})
		}
		return err
	}
	out := &FrozenSpace{Document: doc}
	results := make([][]assetRow, len(space.Factors))
	for f := range space.Factors {
		q := space.Factors[f].Assets
		if q == nil {
			continue
		}
		if results[f], err = runAssetQuery(q, run); err != nil {
			return nil, locate(f, err)
		}
		if len(q.Match) > 0 || len(results[f]) > MaxAssetLevels {
			continue
		}
		names := lists.Map(results[f], func(row assetRow) string { return row.Name })
		slices.Sort(names)
		if edited, ok := setAssetLevels(out.Document, f, names); ok {
			out.Document = edited
		}
	}
	if out.Space, err = ParseSpace(out.Document); err != nil {
		return nil, err
	}
	out.Space.Assets = &loop.AssetList{}
	for f, rows := range results {
		if rows == nil {
			continue
		}
		if err := out.add(f, rows); err != nil {
			return nil, locate(f, err)
		}
	}
	out.Space.Assets.Digest, out.Space.Assets.Bytes = sha256.Sum256(out.List), int64(len(out.List))
	return out, nil
}

// runAssetQuery returns the assets that a query matches: at least one, or an error.
func runAssetQuery(q *loop.AssetQuery, run func(query string) ([]byte, error)) (rows []assetRow, err error) {
	levels := lists.Map(q.Match, func(m loop.AssetMatch) string { return "(" + m.Level + "\n)::VARCHAR" })
	result, err := run("SELECT name, digest, bytes, kind, file, files, attributes, [" + strings.Join(levels, ", ") +
		"]::VARCHAR[] AS levels FROM (SELECT * FROM main.assets WHERE NOT withdrawn) assets WHERE (\n" + q.Where + "\n)")
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(result) {
		var row assetRow
		if err := json.Unmarshal(line, &row); err != nil || row.Validate() != nil || len(row.Levels) != len(q.Match) {
			return nil, &loop.Error{Problem: "the query returns rows that are no assets", Remedy: "write a condition, such as kind = 'model'"}
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		return nil, &loop.Error{Problem: fmt.Sprintf("no asset matches %s", q.Where), Remedy: "import assets first; hone asset list --where tries a condition"}
	}
	return rows, nil
}

// add divides the assets of factor f into cells, and appends them to the list.
func (z *FrozenSpace) add(f int, rows []assetRow) error {
	s := &z.Space
	factor, matched := &s.Factors[f], len(rows)
	levels := make(map[int]map[string]loop.Code)
	for _, m := range append([]loop.AssetMatch{{Factor: f}}, factor.Assets.Match...) {
		levels[m.Factor] = map[string]loop.Code{}
		for l, level := range s.Factors[m.Factor].Levels {
			levels[m.Factor][level.Name] = loop.Code(l)
		}
	}
	code := func(f int, names ...string) loop.Code {
		for _, name := range names {
			if c, ok := levels[f][name]; ok {
				return c
			}
		}
		return loop.Unknown
	}
	codes := make([]loop.Code, len(s.Factors))
	for i := range rows {
		row := &rows[i]
		codes[f] = code(f, row.Name, loop.AnyAsset, loop.OtherAssets)
		for k, m := range factor.Assets.Match {
			if codes[m.Factor] = loop.Unknown; row.Levels[k] != nil {
				codes[m.Factor] = code(m.Factor, *row.Levels[k])
			}
		}
		row.cell = s.AssetCell(f, codes)
	}
	rows = slices.DeleteFunc(rows, func(row assetRow) bool { return row.cell < 0 })
	if s.Assets.Rows+int64(len(rows)) > loop.MaxListed {
		return &loop.Error{Problem: fmt.Sprintf("the space would have more than %d assets", loop.MaxListed), Remedy: "select fewer"}
	}
	// Digest order is unrelated to names, so the next asset of a cell, which replaces one that fails, is a random choice.
	slices.SortFunc(rows, func(a, b assetRow) int {
		return cmp.Or(a.cell-b.cell, bytes.Compare(a.Digest[:], b.Digest[:]), strings.Compare(a.Name, b.Name))
	})
	cells := make([]uint32, s.AssetCells(f)+1)
	cells[0] = uint32(s.Assets.Rows)
	for i := range rows {
		line, err := json.Marshal(loop.ListedAsset{Slot: int(s.Assets.Rows), Factor: factor.Name, Asset: rows[i].Asset})
		if err != nil {
			return err
		}
		z.List = append(append(z.List, line...), '\n')
		s.Assets.Rows++
		cells[rows[i].cell+1]++
	}
	for cell := range cells[1:] {
		cells[cell+1] += cells[cell]
	}
	factor.Assets.Cells = cells
	empty, err := s.EmptyAssetCell(f)
	if err != nil {
		return err
	}
	if empty != nil {
		empty = slices.DeleteFunc(empty, func(p loop.Predicate) bool {
			return p.Factor == f && len(factor.Levels) == 1 && len(factor.Assets.Match) > 0
		})
		return &loop.Error{Problem: fmt.Sprintf("none of the %d assets that the query matches has %s", matched, s.Describe(empty)),
			Remedy: "import one, remove the level, or forbid the combination under constraints"}
	}
	if z.Note += fmt.Sprintf("factor %s draws from %d asset", factor.Name, len(rows)); len(rows) > 1 {
		z.Note += "s"
	}
	if len(rows) > 1 && len(rows) == len(factor.Levels) {
		z.Note += ", each a level of its own"
	}
	if unused := matched - len(rows); unused > 0 {
		z.Note += fmt.Sprintf("; %d more match the query, but none of the levels", unused)
	}
	z.Note += "\n"
	return nil
}
