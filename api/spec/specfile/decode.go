package specfile

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/keytag"
)

// Decode reads a document whose keys T declares with the tags of package keytag. Its error is a [spec.Errors].
//
// Unlike package spec, it accepts anchors, merge keys and tags, null for any value, and numbers as text or the reverse.
// Stored experiments depend on how the YAML library converts those, so the library stores the values. Nothing bounds
// its work: do not pass it a document from the network.
func Decode[T any](doc []byte) (decoded T, _ error) {
	cause := unmarshal(doc, &decoded)

	var root any
	syntaxErr := yaml.Unmarshal(withLineFeeds(doc), &root)

	c := checker{doc: doc, checksTypes: cause != nil}
	c.check(root, reflect.TypeFor[T](), nil, "")
	if len(c.errs) > 0 {
		lists.SortBy(c.errs, func(e *spec.Error) int { return e.Line })
		return decoded, c.errs
	}
	if cause != nil {
		return decoded, libraryError(cmp.Or(syntaxErr, cause))
	}
	return decoded, nil
}

// unmarshal calls the library, which panics if a scalar with a tag stands in place of a list.
func unmarshal(doc []byte, to any) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("a tag is misplaced; put any value that begins with ! in quotes")
		}
	}()
	return yaml.UnmarshalWithOptions(doc, to, yaml.Strict())
}

func errorAt(at Position, problem *loop.Error) spec.Errors {
	return spec.Errors{{Line: at.Line, Column: at.Column, Refusal: problem}}
}

func libraryError(err error) error {
	at := documentStart
	message := err.Error()
	if located, ok := errors.AsType[yaml.Error](err); ok && located.GetToken() != nil {
		at = positionOf(located.GetToken())
		message = located.GetMessage()
	}
	return errorAt(at, invalid.Errorf("", "cannot read this YAML: %s", message))
}

// maxErrors is the limit of [spec.Errors].
const maxErrors = 20

// checker compares a document's values with the declared keys.
type checker struct {
	doc []byte
	// checksTypes is set if the library has rejected the document. Otherwise it has converted every value.
	checksTypes bool
	errs        spec.Errors
}

// check checks the value at a path of keys, which is read into the type t. remedy is that of the nearest declared key.
func (c *checker) check(value any, t reflect.Type, path []string, remedy string) {
	entries, isMapping := value.(map[string]any)
	items, isList := value.([]any)
	switch {
	case value == nil, t.Kind() == reflect.Interface:
	case t.Kind() == reflect.Pointer:
		c.check(value, t.Elem(), path, remedy)
	case isMapping && t.Kind() == reflect.Struct && len(keytag.Keys(t)) > 0:
		c.checkKeys(entries, keytag.Keys(t), path)
	case isMapping && t.Kind() == reflect.Map:
		for _, name := range lists.SortedKeys(entries) {
			c.check(entries[name], t.Elem(), append(slices.Clip(path), name), remedy)
		}
	case isList && t.Kind() == reflect.Slice:
		for _, item := range items {
			c.check(item, t.Elem(), path, remedy)
		}
	case c.checksTypes && !converts(value, t):
		c.reject(path, remedy, mismatch(value, t))
	}
}

func (c *checker) checkKeys(entries map[string]any, keys []keytag.Key, parent []string) {
	known := lists.Map(keys, func(key keytag.Key) string { return key.Name })
	for _, name := range lists.SortedKeys(entries) {
		path := append(slices.Clip(parent), name)
		if i := slices.Index(known, name); i >= 0 {
			c.check(entries[name], keys[i].Type, path, exampleOf(keys[i]))
		} else {
			c.reject(path, spec.Suggest(name, known), "unknown key")
		}
	}
}

func exampleOf(key keytag.Key) string {
	return humanize.Optional("for example "+key.Name+": %s", key.Tag.Get("example"))
}

func (c *checker) reject(path []string, remedy, problem string) {
	if len(c.errs) == maxErrors {
		return
	}
	at, _ := FindKey(c.doc, path)
	field := humanize.Printable(strings.Join(path, "."))
	c.errs = append(c.errs, errorAt(at, &loop.Error{Field: field, Problem: problem, Remedy: remedy})...)
}

// converts reports whether the library can store a value in a type.
func converts(value any, t reflect.Type) bool {
	text, err := yaml.Marshal(value)
	return err == nil && yaml.Unmarshal(text, reflect.New(t).Interface()) == nil
}

var kindNames = map[reflect.Kind]string{
	reflect.Bool:    "true or false",
	reflect.Int:     "a whole number",
	reflect.Float64: "a number",
	reflect.String:  "text",
	reflect.Slice:   "a list",
	reflect.Map:     "a mapping",
	reflect.Struct:  "a mapping",
}

// mismatch says that a value does not convert to a type.
func mismatch(value any, t reflect.Type) string {
	found := fmt.Sprintf("%.60q", fmt.Sprint(value))
	if kind := reflect.TypeOf(value).Kind(); kind == reflect.Slice || kind == reflect.Map {
		found = kindNames[kind]
	}

	switch reflect.New(t).Interface().(type) {
	case yaml.BytesUnmarshaler: // a key with several forms
		return "the value has none of this key's forms"
	case *time.Duration:
		return "a time with a unit is expected, not " + found
	}
	return kindNames[t.Kind()] + " is expected, not " + found
}
