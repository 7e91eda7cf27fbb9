package spec

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopspace "hone/loop/space"
)

// MaxAssetLevels is the most assets that become levels of their factor without being named in the document.
const MaxAssetLevels = 256

// FrozenSpace is a space with the results of its asset queries. An asset factor draws an asset, such as a 3D model,
// for each sample. Freezing runs its query once, so that this version of the space always draws from the same assets.
//
// A slot is a position in the list of these assets. A factor's assets must agree with some other factors, its matched
// factors. A cell is a range of slots: the assets for one combination of the factor's level and the matched factors'.
// For example, if the factor bottle matches the factor material, the list may be:
//
//	slots 0 to 2   the bottles whose material is glass
//	slots 3 to 4   the bottles whose material is plastic
//
// A sample with material=plastic then draws slot 3 or 4.
type FrozenSpace struct {
	// Space is valid, and Space.Assets describes List. It has no key yet, because List has not been stored.
	Space loop.Space
	// Document is the space's document, with the levels that were added. Parsing it gives Space.Unfrozen().
	Document []byte
	// List has a line of JSON for each slot, a [loop.ListedAsset].
	List []byte
	// Note has a line for each factor, with the number of its assets.
	Note string
	// DrawsPrivateAssets is set if a query has selected a private asset.
	DrawsPrivateAssets bool
}

// assetRow is a row of an asset query: an asset, and its levels of the matched factors, which are nil if unknown. cell
// is the number of the cell that these levels put it in, or -1 if there is none.
type assetRow struct {
	loop.Asset
	Levels    []*string `json:"levels"`
	IsPrivate bool      `json:"is_private"`
	cell      int
}

// FreezeAssets parses a space that draws assets, and runs its queries with run, which returns rows as NDJSON. A factor
// that names no levels, matches no other factor and has few assets gets a level for each. It is an error if a
// scenario could have no asset (C37). The queries select among the public assets, and the private ones of owner.
func FreezeAssets(doc []byte, owner string, run func(query string) ([]byte, error)) (*FrozenSpace, error) {
	space, err := ParseSpace(doc)
	if err != nil {
		return nil, err
	}

	// locate reports a validation error at the key assets of factor f.
	locate := func(f int, err error) error {
		return Locate(doc, invalid.At(indexPath("factors", f)+".assets", err))
	}

	// Run the queries, and add a level for each asset to the document where that applies.
	out := &FrozenSpace{Document: doc}
	results := make([][]assetRow, len(space.Factors))
	for f := range space.Factors {
		q := space.Factors[f].Assets
		if q == nil {
			continue
		}

		results[f], err = runAssetQuery(q, owner, run)
		if err != nil {
			return nil, locate(f, err)
		}
		if slices.ContainsFunc(results[f], func(row assetRow) bool { return row.IsPrivate }) {
			out.DrawsPrivateAssets = true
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

	// Parse the document again for the added levels, and build the list from the results.
	out.Space, err = ParseSpace(out.Document)
	if err != nil {
		return nil, err
	}

	out.Space.Assets = &loopspace.AssetList{}
	for f, rows := range results {
		if rows == nil {
			continue
		}
		if err := out.listAssets(f, rows); err != nil {
			return nil, locate(f, err)
		}
	}

	out.Space.Assets.Digest = sha256.Sum256(out.List)
	out.Space.Assets.Bytes = int64(len(out.List))
	return out, nil
}

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// runAssetQuery returns the assets that a query matches: at least one, or an error.
func runAssetQuery(
	q *loopspace.AssetQuery, owner string, run func(query string) ([]byte, error),
) (rows []assetRow, err error) {
	// m.Level is the user's SQL for an asset's level of a matched factor. The newline ends any comment in it.
	levels := lists.Map(q.Match, func(m loopspace.AssetMatch) string { return "(" + m.Level + "\n)::VARCHAR" })
	result, err := run(queries.Text("matching_assets", strings.Join(levels, ", "), q.Where, owner))
	if err != nil {
		return nil, err
	}

	for line := range bytes.Lines(result) {
		var row assetRow
		if err := json.Unmarshal(line, &row); err != nil || row.Validate() != nil || len(row.Levels) != len(q.Match) {
			return nil, &loop.Error{
				Problem: "the query returns rows that are no assets",
				Remedy:  "write a condition, such as kind = 'model'",
			}
		}
		rows = append(rows, row)
	}

	if len(rows) == 0 {
		return nil, invalid.Errorf("", "no asset matches %s", q.Where).
			WithRemedy("import assets first; hone asset list --where tries a condition")
	}
	return rows, nil
}

// assignCells sets the cell of each asset of factor f.
func assignCells(s *loop.Space, f int, rows []assetRow) {
	factor := &s.Factors[f]

	// Index the levels of f and of its matched factors by name.
	codesByName := make(map[int]map[string]loop.Code)
	for _, m := range append([]loopspace.AssetMatch{{Factor: f}}, factor.Assets.Match...) {
		codesByName[m.Factor] = map[string]loop.Code{}
		for l, level := range s.Factors[m.Factor].Levels {
			codesByName[m.Factor][level.Name] = loop.Code(l)
		}
	}

	// firstLevel returns the first of the names that is a level of factor f, or Unknown.
	firstLevel := func(f int, names ...string) loop.Code {
		for _, name := range names {
			if c, ok := codesByName[f][name]; ok {
				return c
			}
		}
		return loopspace.Unknown
	}

	// Find each asset's cell. Its level of f is the one with its own name or, failing that, the catch-all level that
	// the factor has: any if it names no assets, or other if it names some. An asset that lacks a level of f or of a
	// matched factor is in no cell.
	codes := make([]loop.Code, len(s.Factors))
	for i := range rows {
		row := &rows[i]
		codes[f] = firstLevel(f, row.Name, loopspace.AnyAsset, loopspace.OtherAssets)
		for k, m := range factor.Assets.Match {
			codes[m.Factor] = loopspace.Unknown
			if row.Levels[k] != nil {
				codes[m.Factor] = firstLevel(m.Factor, *row.Levels[k])
			}
		}
		row.cell = s.AssetCell(f, codes)
	}
}

// listAssets divides the assets of factor f into cells, appends them to the list cell by cell, and records where each
// cell starts. It returns an error if a cell that a round could draw is empty.
func (frozen *FrozenSpace) listAssets(f int, rows []assetRow) error {
	s := &frozen.Space
	factor := &s.Factors[f]
	numQueried := len(rows)

	assignCells(s, f, rows)
	rows = slices.DeleteFunc(rows, func(row assetRow) bool { return row.cell < 0 })
	if s.Assets.Rows+int64(len(rows)) > loopspace.MaxListed {
		return invalid.Errorf("", "the space would have more than %d assets", loopspace.MaxListed).
			WithRemedy("select fewer")
	}

	// Sort by cell, and within a cell by digest. An asset that fails is replaced by the next one in its cell, and
	// digests are unrelated to names, so the replacement is a random choice.
	slices.SortFunc(rows, func(a, b assetRow) int {
		return cmp.Or(a.cell-b.cell, bytes.Compare(a.Digest[:], b.Digest[:]), strings.Compare(a.Name, b.Name))
	})

	// Write the list, counting each cell's assets in the entry after its own, and then accumulate the counts. For cells
	// of 3 and 2 assets from slot 10, [10 3 2] becomes [10 13 15]: the start of each cell, and the end of the last.
	cellStarts := make([]uint32, s.AssetCells(f)+1)
	cellStarts[0] = uint32(s.Assets.Rows)
	for i := range rows {
		line, err := json.Marshal(loop.ListedAsset{Slot: int(s.Assets.Rows), Factor: factor.Name, Asset: rows[i].Asset})
		if err != nil {
			return err
		}
		frozen.List = append(append(frozen.List, line...), '\n')
		s.Assets.Rows++
		cellStarts[rows[i].cell+1]++
	}

	for cell := range cellStarts[1:] {
		cellStarts[cell+1] += cellStarts[cell]
	}

	factor.Assets.Cells = cellStarts
	empty, err := s.EmptyAssetCell(f)
	if err != nil {
		return err
	}

	if empty != nil {
		// Leave f's only level out of the message, if the matched factors' levels describe the cell.
		empty = slices.DeleteFunc(empty, func(p loopspace.Predicate) bool {
			return p.Factor == f && len(factor.Levels) == 1 && len(factor.Assets.Match) > 0
		})
		return invalid.Errorf("", "none of the %d assets that the query matches has %s", numQueried, s.Describe(empty)).
			WithRemedy("import one, remove the level, or forbid the combination under constraints")
	}

	frozen.addNote(factor, len(rows), numQueried)
	return nil
}

// addNote tells the user how many of the queried assets the factor draws from.
func (frozen *FrozenSpace) addNote(factor *loop.Factor, numListed, numQueried int) {
	frozen.Note += fmt.Sprintf("factor %s draws from %d asset", factor.Name, numListed)
	if numListed > 1 {
		frozen.Note += "s"
	}
	if numListed > 1 && numListed == len(factor.Levels) {
		frozen.Note += ", each a level of its own"
	}
	if unused := numQueried - numListed; unused > 0 {
		frozen.Note += fmt.Sprintf("; %d more match the query, but none of the levels", unused)
	}

	frozen.Note += "\n"
}
