package export

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"os"
	"slices"

	gojson "github.com/goccy/go-json"

	"hone/api"
	"hone/internal/lists"
)

// listing gives access to a version's rows in export order. The rows are spooled to a file, because ten million of them
// take 4 GB.
type listing struct {
	file *partialFile
	// offsets[n] is the file offset of row n; the last entry is the end of the file.
	offsets []int64
	// order maps export positions to row numbers.
	order []int64
}

// list fetches the rows and checks them against the manifest, which is authoritative for each sample's name, digest and
// weight, unless the version has present weights.
func (e *Export) list(ctx context.Context) (_ *listing, err error) {
	header, rows, err := e.client.Rows(ctx, e.dataset.Name, e.dataset.Version, 0)
	if err != nil {
		return nil, err
	}

	e.header = header
	e.absentFactors = make(map[string]bool)

	manifest, err := os.Open(e.target.metadataPath(manifestFile))
	if err != nil {
		return nil, err
	}
	defer manifest.Close()

	nextManifestRow, stop := iter.Pull2(api.DecodeManifest(manifest))
	defer stop()

	setWeight, stopWeights := weighter(ctx, e.client, &e.dataset)
	defer stopWeights()

	spooled := &listing{offsets: []int64{0}}
	spooled.file, err = createPartial(e.target.metadataDir, "rows.ndjson")
	if err != nil {
		return nil, err
	}

	defer func() {
		if err != nil {
			spooled.discard()
		}
	}()

	// In one pass over the rows: check each, record what the order and the column types depend on, and spool it.
	// cover picks a few rows that together have every factor. A shuffle puts them first, so that the first shard has
	// all factors. sets groups the rows by their level of --shard-by, since each level gets its own set of shards.
	cover := newFactorCover(&header)
	sets := newGrouping(header.Levels[e.options.ShardBy])
	lines := bufio.NewWriterSize(spooled.file.file, writeBuffer)
	rowNumber := int64(0)
	for row, err := range rows {
		if err != nil {
			return nil, err
		}

		manifestRow, err, ok := nextManifestRow()
		if err != nil {
			return nil, err
		}
		if !ok || row.ManifestRow != manifestRow || row.Key != keyOf(&manifestRow) {
			return nil, fmt.Errorf("row %d from the server does not match the manifest", rowNumber)
		}
		// An erased sample keeps its row in the manifest, but has no bytes to export (C35).
		if row.Erased != e.erased[rowNumber] {
			return nil, fmt.Errorf(
				"row %d was erased after the export began: delete the export, and start again", rowNumber)
		}

		if err := setWeight(&row); err != nil {
			return nil, err
		}
		if !e.leftOut[rowNumber] {
			for _, f := range header.Factors {
				if _, ok := row.Scenario[f.Name]; !ok {
					e.absentFactors[f.Name] = true
				}
			}
			e.defects.addDigest(row.Digest)
			cover.add(rowNumber, &row)
		}

		if e.options.ShardBy != "" {
			sets.add(e.setOf(&row))
		}

		text, err := gojson.Marshal(&row)
		if err == nil {
			_, err = lines.Write(text)
		}
		if err != nil {
			return nil, err
		}

		spooled.offsets = append(spooled.offsets, spooled.offsets[rowNumber]+int64(len(text)))
		rowNumber++
	}

	if rowNumber < e.dataset.Samples {
		return nil, fmt.Errorf("the server sent %d rows of %d", rowNumber, e.dataset.Samples)
	}

	// Order the rows: shuffle them or not, group them by shard set, and drop those that are left out.
	if e.options.Order == OrderShuffled {
		spooled.order = shuffled(rowNumber, uint64(e.options.OrderSeed), cover.selected())
	} else {
		spooled.order = lists.Tabulate(int(rowNumber), func(i int) int64 { return int64(i) })
	}

	if e.options.ShardBy != "" {
		spooled.order = sets.sort(spooled.order)
	}
	spooled.order = slices.DeleteFunc(spooled.order, func(number int64) bool { return e.leftOut[number] })
	return spooled, lines.Flush()
}

// row reads a row by its manifest row number.
func (l *listing) row(number int64) (row api.Row, err error) {
	line := make([]byte, l.offsets[number+1]-l.offsets[number])
	if _, err := l.file.file.ReadAt(line, l.offsets[number]); err != nil {
		return row, err
	}
	err = gojson.Unmarshal(line, &row)
	return row, err
}

func (l *listing) discard() { l.file.discard() }

// keyOf returns the sample key of a manifest row, or "" if its split is not a known domain.
func keyOf(r *api.ManifestRow) string {
	if name, ok := r.SampleName(); ok {
		return name.Key()
	}
	return ""
}
