package neighbours

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"image"
	"io"
	"math"
	"slices"
	"sync"
)

// This file detects samples that copy a real image, such as one that the generator was trained on. Each real image is
// reduced to a small [Record]. A sample is a copy if it is much nearer to a record than other records are
// ([Records.CopyRatio]). A search has two stages: coarse summaries select a shortlist, and only the shortlisted records
// are compared in full, with the query mirrored and shifted.

const (
	// recordSide is the largest side of a record, and coarseSide that of the summary by which records are shortlisted.
	recordSide = 32
	coarseSide = 8
	// shortlistSize is the number of records whose distance a search computes in full.
	shortlistSize = 16
	// quantum is the fixed-point scale of a record's pixels: it stands for the value 1.
	quantum = math.MaxInt16
)

// Record is a real image, reduced for the detection of copies: its luma at up to 32 x 32 pixels, centred and scaled to
// length 1. It takes 2.3 KiB.
type Record struct {
	side   int
	pixels []int16   // in units of 1/quantum
	coarse []float32 // the 8 x 8 summary, of length 1
}

// RecordSide returns the side of the records for images like this one. Small images are not enlarged, so that a shift
// by one of their pixels is among the shifts that are searched.
func RecordSide(img image.Image) int {
	return max(coarseSide, min(recordSide, img.Bounds().Dx(), img.Bounds().Dy()))
}

// NewRecord returns an image's record, or nil if the image is flat.
func NewRecord(img image.Image, side int) *Record {
	return recordOf(NewThumbnail(img, side).luma, side)
}

// recordOf returns the record of a square of luma, or nil if it is flat. It overwrites plane.
func recordOf(plane []float32, side int) *Record {
	centre(plane)
	if !scaleToUnit(plane) {
		return nil
	}
	r := &Record{side: side, pixels: make([]int16, len(plane)), coarse: shrink(plane, side, coarseSide)}
	for i, v := range plane {
		r.pixels[i] = int16(math.Round(float64(v) * quantum))
	}
	scaleToUnit(r.coarse)
	return r
}

// MarshalBinary encodes the record for a cache.
func (r *Record) MarshalBinary() ([]byte, error) {
	encoded, err := binary.Append([]byte{byte(r.side)}, binary.LittleEndian, r.pixels)
	if err != nil {
		return nil, err
	}
	return binary.Append(encoded, binary.LittleEndian, r.coarse)
}

// UnmarshalBinary decodes the result of [Record.MarshalBinary].
func (r *Record) UnmarshalBinary(encoded []byte) error {
	if len(encoded) == 0 {
		return io.ErrUnexpectedEOF
	}
	r.side = int(encoded[0])
	r.pixels = make([]int16, r.side*r.side)
	r.coarse = make([]float32, coarseSide*coarseSide)
	size, err := binary.Decode(encoded[1:], binary.LittleEndian, r.pixels)
	if err == nil {
		_, err = binary.Decode(encoded[1+size:], binary.LittleEndian, r.coarse)
	}
	return err
}

// variants returns the record and its mirror image, each shifted by up to one pixel along both axes.
func (r *Record) variants() []*Record {
	// There are 2 x 3 x 3 = 18 variants. The first is r itself.
	all := append(make([]*Record, 0, 18), r)
	plane := make([]float32, len(r.pixels))
	for n := range 18 {
		mirrored := n >= 9
		dx := n%3 - 1
		dy := n/3%3 - 1
		if !mirrored && dx == 0 && dy == 0 {
			continue
		}

		// Pixels that are shifted in from outside repeat the border.
		for y := range r.side {
			row := r.pixels[min(max(y+dy, 0), r.side-1)*r.side:]
			for x := range r.side {
				from := min(max(x+dx, 0), r.side-1)
				if mirrored {
					from = r.side - 1 - from
				}
				plane[y*r.side+x] = float32(row[from]) / quantum
			}
		}

		if v := recordOf(plane, r.side); v != nil {
			all = append(all, v)
		}
	}

	return all
}

// key is a hash of the pixels, by which equal records are recognised.
func (r *Record) key() [sha256.Size]byte {
	b := make([]byte, 0, 2*len(r.pixels))
	for _, v := range r.pixels {
		b = binary.LittleEndian.AppendUint16(b, uint16(v))
	}
	return sha256.Sum256(b)
}

// squaredDistance returns the squared distance in quanta, or limit if it is larger.
func squaredDistance(a, b *Record, limit int64) (sum int64) {
	for from := 0; from < len(a.pixels) && sum < limit; from += a.side {
		row := b.pixels[from : from+a.side]
		for i, v := range a.pixels[from : from+a.side] {
			d := int64(v) - int64(row[i])
			sum += d * d
		}
	}
	return min(sum, limit)
}

// Records is a set of distinct records of one side. The zero value is empty. After the last Add it is safe for
// concurrent use.
type Records struct {
	all   []*Record
	known map[[sha256.Size]byte]bool
	// spacings caches Spacing by position. Computing all of them would take quadratic time.
	spacings sync.Map
}

// Add adds a record unless the set has an equal one, and reports whether it did.
func (s *Records) Add(r *Record) bool {
	key := r.key()
	if s.known[key] {
		return false
	}
	if s.known == nil {
		s.known = map[[sha256.Size]byte]bool{}
	}
	s.all = append(s.all, r)
	s.known[key] = true
	return true
}

// Has reports whether the set has an equal record.
func (s *Records) Has(r *Record) bool { return s.known[r.key()] }

// Len counts the records.
func (s *Records) Len() int { return len(s.all) }

// At returns a record by its position, in the order of Add.
func (s *Records) At(position int) *Record { return s.all[position] }

// Match is a record's position, and its least distance from the flips and shifts of a query.
type Match struct {
	Position int
	Distance float64
}

// Search returns up to 16 records near a query, the nearest first. It shortlists them by their 8 x 8 summaries, so it
// may miss a nearer record if more than 16 others have a more similar summary.
func (s *Records) Search(query *Record) []Match {
	variants := query.variants()

	// Summaries have length 1, so their dot product is their cosine similarity. The shortlist keeps the lowest costs.
	best := newShortlist(shortlistSize)
	for i, r := range s.all {
		maxSimilarity := float32(-1)
		for _, v := range variants {
			if similarity := dot(v.coarse, r.coarse); similarity > maxSimilarity {
				maxSimilarity = similarity
			}
		}
		best.offer(i, -maxSimilarity)
	}

	matches := make([]Match, len(best.entries))
	for i, e := range best.entries {
		minSquared := int64(math.MaxInt64)
		for _, v := range variants {
			minSquared = squaredDistance(v, s.all[e.id], minSquared)
		}
		matches[i] = Match{e.id, math.Sqrt(float64(minSquared)) / quantum}
	}

	slices.SortStableFunc(matches, func(a, b Match) int { return cmp.Compare(a.Distance, b.Distance) })
	return matches
}

// Spacing returns the distance from a record, which need not be in the set, to its nearest other record. It is at least
// two thirds of the distance to the fifth nearest: a record with a near duplicate in the set would otherwise have no
// spacing, and its copies would pass.
func (s *Records) Spacing(r *Record) float64 {
	matches := slices.DeleteFunc(s.Search(r), func(m Match) bool { return s.all[m.Position] == r })
	if len(matches) == 0 {
		return 1 // there is no other record, so use a record's length as the scale
	}

	// K is 5. The floor of one quantum keeps a division by the spacing finite.
	return max(matches[0].Distance, matches[min(K, len(matches))-1].Distance*2/3, 1.0/quantum)
}

// CopyRatio returns a query's distance to its nearest record, over that record's [Records.Spacing]. It is 0 for a copy,
// and about 1 for an independent draw from the same distribution. The set must not be empty.
func (s *Records) CopyRatio(query *Record) float64 {
	nearest := s.Search(query)[0]
	spacing, ok := s.spacings.Load(nearest.Position)
	if !ok {
		spacing = s.Spacing(s.all[nearest.Position])
		s.spacings.Store(nearest.Position, spacing)
	}
	return nearest.Distance / spacing.(float64)
}
