package export

import (
	"fmt"
	"io"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
)

// metadataMember is the member with Hone's metadata for a sample, stored next to the generator's members. WebDataset
// picks decoders by the last extension, so it is decoded as JSON and does not clash with a member such as label.json.
const metadataMember = "hone.json"

// webDataset writes a shard in WebDataset layout: the members of a sample are
// adjacent and named KEY.EXT, with canonical headers, without a time or owner.
type webDataset struct {
	out      io.Writer
	e        *Export
	begun    bool   // a group has been written
	entries  []byte // the tar entries of one sample; reused
	metadata func(*api.Row) []byte
	// features holds the member types inferred so far.
	features map[string]*feature
}

func beginWebDataset(out io.Writer, e *Export) shardWriter {
	return &webDataset{out: out, e: e, metadata: metadataEncoder(&e.header), features: make(map[string]*feature)}
}

func (w *webDataset) write(group []entry, _ []string) error {
	// `datasets` infers a tar's fields from its first samples: see probeSamples.
	if !w.begun && w.e.options.Order != OrderManifest {
		group = orderForProbe(&w.e.header, group)
	}
	w.begun = true
	for _, item := range group {
		if err := w.add(item.row, item.sample); err != nil {
			return fmt.Errorf("%s: %w", item.row.Key, err)
		}
	}
	return nil
}

func (w *webDataset) add(row *api.Row, s *api.Sample) error {
	if s.Member(metadataMember) != nil {
		return fmt.Errorf("the sample has a member %s, but that name is reserved for its metadata: %w",
			metadataMember, errNameClash)
	}

	for _, m := range s.Members {
		mergeColumnType(w.features, m.Ext, featureOf(m.Ext, m.Bytes))
		if extensionOf(m.Ext) == "json" && withoutLoneSurrogates(m.Bytes) != nil {
			w.e.noteSurrogate(row.Key, m.Ext,
				"The tar keeps it, and `datasets` cannot load it: use --format jsonl or parquet")
		}
	}

	entries, err := sample.AppendEntries(w.entries[:0], row.Key, s.Members)
	if err != nil {
		return err
	}
	w.entries, err = sample.AppendEntries(entries, row.Key, []loop.Member{{
		Ext:   metadataMember,
		Bytes: w.metadata(row),
	}})
	if err != nil {
		return err
	}

	_, err = w.out.Write(w.entries)
	return err
}

func (w *webDataset) end() (Shard, error) {
	_, err := w.out.Write(sample.AppendEnd(nil))
	return Shard{Features: w.features}, err
}
