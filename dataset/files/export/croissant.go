package export

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/lists"
)

// croissantFile describes the export in Croissant 1.1, the MLCommons metadata format that dataset search engines and
// loaders read.
const croissantFile = "croissant.json"

// croissantContext is the JSON-LD context that the format prescribes.
const croissantContext = `{
  "@language": "en", "@vocab": "https://schema.org/", "arrayShape": "cr:arrayShape", "citeAs": "cr:citeAs", "column": "cr:column",
  "conformsTo": "dct:conformsTo", "containedIn": "cr:containedIn", "cr": "http://mlcommons.org/croissant/",
  "rai": "http://mlcommons.org/croissant/RAI/", "data": {"@id": "cr:data", "@type": "@json"},
  "dataType": {"@id": "cr:dataType", "@type": "@vocab"}, "dct": "http://purl.org/dc/terms/", "description": {"@container": "@language"},
  "equivalentProperty": "cr:equivalentProperty", "examples": {"@id": "cr:examples", "@type": "@json"}, "extract": "cr:extract",
  "field": "cr:field", "fileProperty": "cr:fileProperty", "fileObject": "cr:fileObject", "fileSet": "cr:fileSet", "format": "cr:format",
  "includes": "cr:includes", "isArray": "cr:isArray", "isLiveDataset": "cr:isLiveDataset", "jsonPath": "cr:jsonPath", "key": "cr:key",
  "md5": "cr:md5", "name": {"@container": "@language"}, "parentField": "cr:parentField", "path": "cr:path", "recordSet": "cr:recordSet",
  "references": "cr:references", "regex": "cr:regex", "repeated": "cr:repeated", "replace": "cr:replace", "samplingRate": "cr:samplingRate",
  "sc": "https://schema.org/", "separator": "cr:separator", "source": "cr:source", "subField": "cr:subField", "transform": "cr:transform"
}`

// The parts of a Croissant document. Its distribution lists the data: a file object is one file, and a file set is the
// files that match a glob. A record set describes a table, each of whose fields says how to extract its values from a
// file set.
type (
	croissant struct {
		Context      json.RawMessage      `json:"@context"`
		Type         string               `json:"@type"`
		Name         string               `json:"name"`
		Description  string               `json:"description"`
		ConformsTo   string               `json:"conformsTo"`
		Version      string               `json:"version"`
		URL          string               `json:"url"`
		Collection   string               `json:"rai:dataCollection"`
		Distribution []croissantFiles     `json:"distribution"`
		RecordSets   []croissantRecordSet `json:"recordSet"`
	}

	// croissantFiles is a cr:FileObject or a cr:FileSet.
	croissantFiles struct {
		Type        string        `json:"@type"`
		ID          string        `json:"@id"`
		Name        string        `json:"name"`
		URL         string        `json:"contentUrl,omitempty"`
		Size        string        `json:"contentSize,omitempty"`
		Format      string        `json:"encodingFormat"`
		SHA256      string        `json:"sha256,omitempty"`
		ContainedIn []croissantID `json:"containedIn,omitempty"`
		Includes    string        `json:"includes,omitempty"`
	}

	croissantID struct {
		ID string `json:"@id"`
	}

	croissantRecordSet struct {
		Type   string           `json:"@type"`
		ID     string           `json:"@id"`
		Name   string           `json:"name"`
		Fields []croissantField `json:"field"`
	}

	croissantField struct {
		Type     string          `json:"@type"`
		ID       string          `json:"@id"`
		Name     string          `json:"name"`
		DataType string          `json:"dataType"`
		Source   croissantSource `json:"source"`
	}

	croissantSource struct {
		FileSet croissantID       `json:"fileSet"`
		Extract map[string]string `json:"extract"`
	}
)

// mediaTypes maps the file extensions of shards and members to media types.
var mediaTypes = map[string]string{
	"tar":     "application/x-tar",
	"parquet": "application/x-parquet",
	"ndjson":  "application/jsonlines",
	"jsonl":   "application/jsonlines",
	"json":    "application/json",
	"txt":     "text/plain",
	"png":     "image/png",
	"jpg":     "image/jpeg",
	"jpeg":    "image/jpeg",
	"webp":    "image/webp",
	"jpe":     "image/jpeg",
	"jfif":    "image/jpeg",
}

// writeCroissant writes croissantFile. It lists the shards and, for parquet and webdataset, how to read their records.
func (e *Export) writeCroissant(d *Description) error {
	document := croissant{
		Context:     json.RawMessage(croissantContext),
		Type:        "sc:Dataset",
		Name:        d.Dataset,
		Description: d.summary(),
		ConformsTo:  "http://mlcommons.org/croissant/1.1",
		Version:     versionOf(d.Dataset) + ".0.0", // in the form MAJOR.MINOR.PATCH
		URL:         "urn:hone:" + d.Manifest.String(),
		Collection:  collectionOf(d),
	}

	// Each shard is a file object. members collects the members of all shards, and the one with a sample's metadata.
	var shards []croissantID
	members := []string{metadataMember}
	for _, shard := range d.Shards {
		shards = append(shards, croissantID{shard.File})
		url, err := filepath.Rel(e.target.metadataDir, e.target.absoluteShardPath(shard.File))
		if err != nil {
			return err
		}

		document.Distribution = append(document.Distribution, croissantFiles{
			Type:   "cr:FileObject",
			ID:     shard.File,
			Name:   shard.File,
			URL:    filepath.ToSlash(url),
			Size:   fmt.Sprintf("%d B", shard.Bytes),
			Format: mediaTypes[e.target.format.ext],
			SHA256: strings.TrimPrefix(shard.SHA256.String(), "sha256:"),
		})

		for _, member := range shard.Members {
			members = insertSorted(members, member)
		}
	}

	// The other formats get no record set: jsonl has nested values, which only the card describes, and coco and yolo
	// have a file for each sample.
	switch {
	case len(shards) == 0:
	case e.options.Format == "parquet":
		e.linkShards(d.Shards) // the file set of addParquetRecords names the links
		document.addParquetRecords(e.tableColumns())
	case e.options.Format == "webdataset":
		for _, member := range members {
			document.addMemberRecords(member, shards)
		}
	}

	text, err := json.MarshalIndent(&document, "", "  ")
	if err != nil {
		return err
	}
	return writeAtomic(e.target.metadataPath(croissantFile), append(text, '\n'))
}

// addFileSet adds the files that match a glob: inside the given archives, or else below croissant.json.
func (c *croissant) addFileSet(id, glob, format string, archives []croissantID) {
	c.Distribution = append(c.Distribution, croissantFiles{
		Type:        "cr:FileSet",
		ID:          id,
		Name:        id,
		ContainedIn: archives,
		Format:      format,
		Includes:    glob,
	})
}

// addParquetRecords adds one record set with a field per column. The shards are not archives, so they are read through
// their links in linksDir.
func (c *croissant) addParquetRecords(columns []column) {
	c.addFileSet("shards", linksDir+"/*.parquet", mediaTypes["parquet"], nil)

	records := croissantRecordSet{Type: "cr:RecordSet", ID: "samples", Name: "samples"}
	for _, column := range columns {
		records.Fields = append(records.Fields, fieldOf(records.ID, column.name, column.feature, croissantSource{
			croissantID{"shards"},
			map[string]string{"column": column.name},
		}))
	}
	c.RecordSets = append(c.RecordSets, records)
}

// addMemberRecords adds a member of a WebDataset: its files inside the tars, and a record set of their names and
// contents.
func (c *croissant) addMemberRecords(member string, tars []croissantID) {
	format := cmp.Or(mediaTypes[extensionOf(member)], "application/octet-stream")
	c.addFileSet("files/"+member, "*."+member, format, tars)

	field := func(property string, f *feature) croissantField {
		return fieldOf(member, property, f, croissantSource{
			croissantID{"files/" + member},
			map[string]string{"fileProperty": property},
		})
	}
	text := &feature{Type: "string"}
	records := croissantRecordSet{Type: "cr:RecordSet", ID: member, Name: member}
	records.Fields = []croissantField{
		field("filename", text),
		field("content", cmp.Or(featureOf(member, nil), text)), // without content, the extension decides
	}
	c.RecordSets = append(c.RecordSets, records)
}

// linksDir is a directory next to croissant.json with a link to each shard of a table.
const linksDir = "shards"

// linkShards makes the shards of a table reachable below croissant.json. The table's own folder
// cannot hold the description, since readers would take it for a shard.
func (e *Export) linkShards(shards []Shard) {
	if e.options.Remote != nil { // a bucket has no links
		return
	}

	dir := e.target.metadataPath(linksDir)
	err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o777))
	for _, s := range shards {
		if err != nil {
			break
		}

		// Prefer a symbolic link, and fall back to a hard link.
		var relative string
		relative, err = filepath.Rel(dir, e.target.absoluteShardPath(s.File))
		if err == nil && os.Symlink(relative, filepath.Join(dir, s.File)) != nil {
			err = os.Link(e.target.shardPath(s.File), filepath.Join(dir, s.File))
		}
	}

	if err != nil {
		e.progress.Note(
			"A Croissant loader needs the shards in %s, and they could not be linked there (%v): copy them.", dir, err)
	}
}

// fieldOf returns a field of the record set named set, with the Croissant type that corresponds to f.
func fieldOf(set, name string, f *feature, source croissantSource) croissantField {
	kinds := map[string]string{
		"int64":   "sc:Integer",
		"float64": "sc:Float",
		"bool":    "sc:Boolean",
		"image":   "sc:ImageObject",
	}
	return croissantField{
		Type:     "cr:Field",
		ID:       set + "/" + name,
		Name:     name,
		DataType: cmp.Or(kinds[f.Type], "sc:Text"),
		Source:   source,
	}
}

// versionOf returns the VERSION of NAME@VERSION.
func versionOf(dataset string) string {
	_, version, _ := strings.Cut(dataset, "@")
	return version
}

// collectionOf describes how the samples were produced, for the property rai:dataCollection.
func collectionOf(d *Description) string {
	versions := ""
	for _, m := range d.Lineage.Made {
		versions += fmt.Sprintf("; %d samples by %s", m.Samples, m.Generator)
	}

	// Only a dataset that mixes other datasets has sources.
	if len(d.Lineage.Sources) == 0 {
		return d.Lineage.collectionMethod() + versions
	}
	all := lists.Map(d.Lineage.Sources, func(source Source) string {
		return fmt.Sprintf("%d samples of %s (%s)", source.Samples, source.Dataset, source.Lineage.collectionMethod())
	})
	return "mixed: " + strings.Join(all, "; ") + versions
}

// collectionMethod says whether a dataset was imported or generated, and from what.
func (l *Lineage) collectionMethod() string {
	if l.Campaign == "" {
		return "imported, " + l.Origin
	}
	return fmt.Sprintf("synthetic: made by the generator %s, seed %d, policy %s", l.Generator, uint64(l.Seed), l.Policy)
}
