package spec

import (
	"fmt"
	"math"
	"reflect"
	"time"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/keytag"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file reads the keys that a struct declares in its tags, which package keytag describes. A field's type selects
// one of the accessors of object.go.

// keyNames returns the names of the keys that a struct type declares.
func keyNames(t reflect.Type) []string {
	return lists.Map(keytag.Keys(t), func(key keytag.Key) string { return key.Name })
}

// openDeclared parses a document whose root has the keys that T declares.
func openDeclared[T any](doc []byte) (*document, object, error) {
	return openDocument(doc, keyNames(reflect.TypeFor[T]())...)
}

// readEntry reads an entry of a list into a struct with T's defaults. The object gives access to the custom keys.
func readEntry[T any](d *document, n *node, field string) (T, object) {
	entry := keytag.Defaults[T]()
	o := d.object(n, field, keyNames(reflect.TypeFor[T]())...)
	o.readKeys(&entry)
	return entry, o
}

// readKeys reads the object into the struct that to points at, except for its custom keys.
func (o object) readKeys(to any) {
	v := reflect.ValueOf(to).Elem()
	for _, key := range keytag.Keys(v.Type()) {
		o.missingIsError = key.Tag.Get("required") != ""
		if key.Tag.Get("read") == "custom" {
			continue
		}

		n := o.get(key.Name)
		request, isRequest := to.(*space.Request)
		switch {
		case n == nil:
		case isRequest && key.Name == scenarioWhere && o.space != nil: // this key fills two fields
			o.readWhere(o.space, n, o.path(key.Name), request)
		default:
			o.readKey(key, n, v.FieldByIndex(key.Index))
		}
	}
}

// readKey reads n, the value of a key, into the key's field.
func (o object) readKey(key keytag.Key, n *node, field reflect.Value) {
	path := o.path(key.Name)
	reader := key.Tag.Get("read")
	switch to := field.Addr().Interface().(type) {
	case *bool:
		o.bool(key.Name, to)
	case *string:
		if o.readText(n, path, to) && reader == "name" && !sample.ValidName(*to) {
			o.reject(n, path, invalid.NameRule, "%q is not a name", *to)
		}
	case *float64:
		if remedy := key.Tag.Get("positive"); remedy != "" {
			o.positive(key.Name, remedy, to)
		} else if o.readNumber(n, path, to) && reader == "bounded" {
			if low, high, _ := key.Bounds(); *to < low || *to > high {
				o.reject(n, path, fmt.Sprintf("%g to %g", low, high), "%s is out of bounds", n.text)
			}
		}
	case **float64:
		*to = new(float64)
		o.readNumber(n, path, *to)
	case *int:
		o.smallCount(key.Name, limitOf[uint64](key, math.MaxInt32), to)
	case *uint64:
		o.count(key.Name, limitOf[uint64](key, math.MaxInt64), to)
	case *loop.Priority:
		parseText(o, key.Name, to, loop.ParsePriority)
	case *loop.Deadline:
		parseText(o, key.Name, to, loop.ParseDeadline)
	case *time.Duration:
		parseText(o, key.Name, to, parseDuration)
	case *loop.Slice:
		if reader == "predicates" && o.space != nil {
			*to = o.readPredicates(o.space, n, path)
		} else {
			*to = o.slice(key.Name, o.space)
		}
	case *map[string]string: // a slice of a policy, which has no space
		*to = o.readTexts(n, path, "for example {light: low, glove: yes}", "factor to level", "the name of a level")
	case *loop.Settings:
		*to = o.readTexts(n, path, "for example "+key.Tag.Get("example"), "setting to value", "a value")
	case **loop.UsagePrices:
		*to = o.readUsagePrices(n)
	default:
		if field.Kind() != reflect.Slice {
			o.readInto(n, path, field)
			return
		}
		for itemPath, item := range o.items(key.Name, limitOf(key, math.MaxInt)) {
			entry := newWithDefaults(field.Type().Elem()).Elem()
			o.readInto(item, itemPath, entry)
			field.Set(reflect.Append(field, entry))
		}
	}
}

// readInto reads a node into a string, a struct, or a pointer to a struct that it allocates.
func (d *document) readInto(n *node, field string, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		d.readText(n, field, v.Addr().Interface().(*string))
	case reflect.Pointer:
		v.Set(newWithDefaults(v.Type().Elem()))
		d.readInto(n, field, v.Elem())
	default:
		d.object(n, field, keyNames(v.Type())...).readKeys(v.Addr().Interface())
	}
}

// newWithDefaults returns a pointer to a new value whose keys have their defaults.
func newWithDefaults(t reflect.Type) reflect.Value {
	pointer := reflect.New(t)
	keytag.SetDefaults(pointer.Elem())
	return pointer
}

// limitOf returns the key's tag limit, or the given limit if it has none.
func limitOf[T int | uint64](key keytag.Key, limit T) T {
	key.Decode("limit", &limit)
	return limit
}
