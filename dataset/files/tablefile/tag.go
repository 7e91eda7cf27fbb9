package tablefile

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file expands columns that hold lists of tags. A factor needs one value per row, so a column weather with values
// such as ["rain", "fog"] yields the boolean columns weather.rain and weather.fog.

const (
	// maxTags is how many tags of a column become columns: the most frequent ones.
	maxTags = 32
	// maxVocabulary is the most distinct elements that a column of tags may have. Lists with more are
	// tokens or identifiers.
	maxVocabulary = 500
)

// listText matches the start of a list of strings as JSON, Python and NumPy print it.
var listText = regexp.MustCompile(`^\[(\]$|['"])`)

// tagListSQL returns SQL for a column's value as a list of strings, or "" if the column is not a list of tags. col and
// c describe the same column: col has its statistics, its first values (head) and the user's declaration, and c.text is
// the SQL for its text.
func tagListSQL(col *columnScan, c *FileColumn) string {
	element, isList := strings.CutSuffix(col.Type, "[]")
	isPrintedList := col.isString && len(col.head) > 0 && lists.Count(col.head, listText.MatchString) == len(col.head)
	isDeclaredTags := col.declaration.kind == "tags"
	holdsWords := familyOf(element) == textFamily && element != "BOOLEAN" // that family includes booleans
	holdsClasses := familyOf(element) == integerFamily && (isDeclaredTags || tagName.MatchString(col.Name))

	switch {
	case isList && (holdsWords || holdsClasses):
		return ident(col.Name) + "::VARCHAR[]"
	case isPrintedList && (!col.isDeclared() || isDeclaredTags):
		// Extract the quoted strings, and strip their quotes. \x27 is the single quote.
		return "list_transform(regexp_extract_all(" + c.text + `, '"[^"]*"|\x27[^\x27]*\x27'), lambda tag: tag[2:-2])`
	case col.isString && isDeclaredTags:
		return "regexp_split_to_array(coalesce(" + c.text + `, ''), '\s*[,;|]\s*')`
	}
	return ""
}

// tagName matches the names of columns whose integers are classes, not coordinates or tokens.
var tagName = regexp.MustCompile(`(?i)tag|label|class|categor|attribute|topic`)

// findTags derives a yes-no column, LIST.TAG, for each frequent tag of a list column.
func (f *TableFile) findTags(ctx context.Context, col *columnScan, c *FileColumn) error {
	elements := tagListSQL(col, c)
	if elements == "" {
		return nil
	}

	// The tags come most frequent first. Asking for one more than the limit shows whether it is exceeded.
	query := queries.Text("commonTags", elements, f.relation, maxVocabulary+1)
	tags, err := sqlfile.Scan[string](f.conn.QueryContext(ctx, query))
	if err != nil || len(tags) == 0 {
		return err
	}

	isSentence := func(tag string) bool { return len(tag) > 60 }
	if !col.isDeclared() && (len(tags) > maxVocabulary || slices.ContainsFunc(tags, isSentence)) {
		return nil
	}

	c.list = elements
	c.allTags = tags
	if len(tags) > maxTags {
		c.InferenceNote = appendNote(c.InferenceNote,
			fmt.Sprintf("only its %d most frequent tags become columns", maxTags))
	}
	for _, tag := range lists.Head(tags, maxTags) {
		f.addTag(c, tag)
	}
	return nil
}

// addTag returns the column that says whether a list has a tag, and derives it if necessary.
func (f *TableFile) addTag(list *FileColumn, tag string) *FileColumn {
	c := lists.Find(f.tags, func(c *FileColumn) bool { return c.tagOf == list.Name && c.tag == tag })
	if c != nil {
		return c
	}

	// Append underscores until the name is unique.
	name := list.Name + "." + tag
	for slices.ContainsFunc(slices.Concat(f.Columns, f.tags), func(c FileColumn) bool {
		return strings.EqualFold(c.Name, name)
	}) {
		name += "_"
	}

	has := "list_contains(" + list.list + ", " + literal(tag) + ")"
	f.tags = append(f.tags, FileColumn{
		Name:         name,
		Kind:         KindYesNo,
		storedType:   "BOOLEAN",
		tagOf:        list.Name,
		tag:          tag,
		columnReader: columnReader{sql: has, text: has + "::VARCHAR"},
	})
	return &f.tags[len(f.tags)-1]
}

// tagFields returns an output field for each factor that is named after a list column and a tag, such as tags_glare.
// The field says whether the row's list has the tag. A tag that no row has is false in all rows.
func (f *TableFile) tagFields(list *FileColumn, space *loop.Space) (fields []OutputField) {
	if list.list == "" { // the column has no SQL for a list, so it does not hold tags
		return nil
	}

	names := lists.Map(list.allTags, func(tag string) string { return list.Name + "." + tag })
	for _, factor := range space.Factors {
		// The tag is the rest of the factor's name. If that resembles a tag that occurs, prefer the file's spelling.
		tag, namesTag := strings.CutPrefix(factor.Name, list.Name+"_")
		if at := spec.Alike(factor.Name, names); at >= 0 {
			tag = list.allTags[at]
			namesTag = true
		}

		// The factor must be boolean, and must not have a column of its own.
		_, isBoolean := spec.LevelOf("false", spec.LevelNames(&factor))
		if namesTag && isBoolean && spec.Alike(factor.Name, f.names()) < 0 {
			field := OutputField{Parent: scenarioField, Column: f.addTag(list, tag).Name}
			field.setFactor(&factor)
			fields = append(fields, field)
		}
	}

	return fields
}
