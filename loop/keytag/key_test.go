package keytag_test

import (
	"reflect"
	"slices"
	"testing"

	"hone/loop/keytag"
)

type stored struct {
	Version  int     `json:"version"`
	Share    float64 `json:"share,omitempty" after:"mode" minimum:"1e-6" maximum:"1" default:"0.5" doc:"A share."`
	Mode     string  `json:"stored_mode" key:"mode" default:"auto"`
	Shadowed int     `json:"shadowed" doc:"Replaced by the document's field."`
}

type section struct {
	Enabled bool `key:"enabled" default:"true"`
}

type document struct {
	stored
	Shadowed section `key:"section"`
}

func TestKeysAreNamedAndOrderedByTheirTags(t *testing.T) {
	var names []string
	for _, key := range keytag.Keys(reflect.TypeFor[document]()) {
		names = append(names, key.Name)
	}
	if want := []string{"mode", "share", "section"}; !slices.Equal(names, want) {
		t.Errorf("got %v, want %v", names, want)
	}
}

func TestDefaultsReachEmbeddedAndNestedStructs(t *testing.T) {
	want := document{stored{Share: .5, Mode: "auto"}, section{Enabled: true}}
	if got := keytag.Defaults[document](); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOnlyKeysWithBothTagsHaveBounds(t *testing.T) {
	keys := keytag.Keys(reflect.TypeFor[stored]())
	if _, _, ok := keys[0].Bounds(); ok {
		t.Errorf("%s has bounds", keys[0].Name)
	}
	if low, high, ok := keys[1].Bounds(); !ok || low != 1e-6 || high != 1 {
		t.Errorf("%s: got %v to %v, %v", keys[1].Name, low, high, ok)
	}
}
