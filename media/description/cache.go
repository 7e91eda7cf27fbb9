package description

import (
	"hone/loop"
	"hone/media/annotation"
	"hone/media/quality/neighbours"
)

// key names a result, by everything that it depends on.
type key struct {
	digest loop.Digest
	kind   kind
	// white is the level to which a 16-bit image was stretched.
	white   int
	framing neighbours.Framing
}

type kind int

const (
	kindWhite       kind = iota // the value is an int
	kindViews                   // a *neighbours.Views
	kindSummary                 // an annotation.Summary
	kindObjectClass             // a string
)

// store caches a result, with an estimate of its bytes.
func (d *Describer) store(k key, value any) {
	size := 400 // the key, the value's header, and the map's unused room
	switch value := value.(type) {
	case string:
		size += len(value)
	case annotation.Summary:
		size += len(value.Class)
	case *neighbours.Views:
		for i := 0; value != nil && i < len(value); i++ {
			size += 4 * cap(value[i])
		}
	}
	d.cache.Put(k, value, size)
}
