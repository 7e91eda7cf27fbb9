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
	c := croissant{
		Context:     json.RawMessage(croissantContext),
		Type:        "sc:Dataset",
		Name:        d.Dataset,
		Description: d.summary(),
		ConformsTo:  "http://mlcommons.org/croissant/1.1",
		Version:     versionOf(d.Dataset) + ".0.0",
		URL:         "urn:hone:" + d.Manifest.String(),
		Collection:  collectionOf(d),
	}

	media := mediaTypes[e.target.format.ext]
	var shards []croissantID
	members := []string{metadataMember}
	for _, s := range d.Shards {
		shards = append(shards, croissantID{s.File})
		url, err := filepath.Rel(e.target.metadataDir, e.target.absolute(s.File))
		if err != nil {
			return err
		}

		c.Distribution = append(c.Distribution, croissantFiles{
			Type:   "cr:FileObject",
			ID:     s.File,
			Name:   s.File,
			URL:    filepath.ToSlash(url),
			Size:   fmt.Sprintf("%d B", s.Bytes),
			Format: media,
			SHA256: strings.TrimPrefix(s.SHA256.String(), "sha256:"),
		})

		for _, m := range s.Members {
			members = insertSorted(members, m)
		}
	}

	addFileSet := func(id, name, format string) {
		c.Distribution = append(c.Distribution, croissantFiles{
			Type:        "cr:FileSet",
			ID:          id,
			Name:        id,
			ContainedIn: shards,
			Format:      format,
			Includes:    name,
		})
	}

	switch {
	case len(shards) == 0, e.o.Format == "jsonl": // its values are nested, and only the card describes them
	case e.target.format.table:
		// A file set is either inside archives or in a directory below croissant.json. Parquet files are not archives.
		shards = nil
		addFileSet("shards", linksDir+"/*."+e.target.format.ext, media)
		e.linkShards(d.Shards)

		r := croissantRecordSet{Type: "cr:RecordSet", ID: "samples", Name: "samples"}
		for _, column := range e.tableColumns() {
			r.Fields = append(r.Fields, fieldOf(r.ID, column.name, column.feature, croissantSource{
				croissantID{"shards"},
				map[string]string{"column": column.name},
			}))
		}
		c.RecordSets = append(c.RecordSets, r)
	case e.target.format.finish == nil:
		// WebDataset: each member is a set of files inside the tars, with a record set of their names and contents.
		for _, m := range members {
			addFileSet("files/"+m, "*."+m, cmp.Or(mediaTypes[extensionOf(m)], "application/octet-stream"))
			text := &feature{Type: "string"}
			field := func(property string, f *feature) croissantField {
				return fieldOf(m, property, f, croissantSource{
					croissantID{"files/" + m},
					map[string]string{"fileProperty": property},
				})
			}

			r := croissantRecordSet{Type: "cr:RecordSet", ID: m, Name: m}
			r.Fields = []croissantField{field("filename", text), field("content", cmp.Or(featureOf(m, nil), text))}
			c.RecordSets = append(c.RecordSets, r)
		}
	}

	text, err := json.MarshalIndent(&c, "", "  ")
	if err != nil {
		return err
	}
	return writeAtomic(e.target.metadataPath(croissantFile), append(text, '\n'))
}

// linksDir is a directory next to croissant.json with a link to each shard of a table.
const linksDir = "shards"

// linkShards makes the shards of a table reachable below croissant.json. The table's own folder
// cannot hold the description, since readers would take it for a shard.
func (e *Export) linkShards(shards []Shard) {
	if e.o.Remote != nil {
		return
	}

	dir := e.target.metadataPath(linksDir)
	err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o777))
	for _, s := range shards {
		if err != nil {
			break
		}
		var to string
		to, err = filepath.Rel(dir, e.target.absolute(s.File))
		if err == nil && os.Symlink(to, filepath.Join(dir, s.File)) != nil {
			err = os.Link(e.target.path(s.File), filepath.Join(dir, s.File))
		}
	}

	if err != nil {
		e.progress.note(
			"A Croissant loader needs the shards in %s, and they could not be linked there (%v): copy them.", dir, err)
	}
}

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

func versionOf(dataset string) string {
	_, version, _ := strings.Cut(dataset, "@")
	return version
}

func collectionOf(d *Description) string {
	versions := ""
	for _, m := range d.Lineage.Made {
		versions += fmt.Sprintf("; %d samples by %s", m.Samples, m.Generator)
	}

	if len(d.Lineage.Sources) == 0 {
		return d.Lineage.collectionMethod() + versions
	}
	all := lists.Map(d.Lineage.Sources, func(source Source) string {
		return fmt.Sprintf("%d samples of %s (%s)", source.Samples, source.Dataset, source.Lineage.collectionMethod())
	})
	return "mixed: " + strings.Join(all, "; ") + versions
}

func (l *Lineage) collectionMethod() string {
	if l.Campaign == "" {
		return "imported, " + l.Origin
	}
	return fmt.Sprintf("synthetic: made by the generator %s, seed %d, policy %s", l.Generator, uint64(l.Seed), l.Policy)
}
