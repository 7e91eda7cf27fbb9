package annotation

// Summary describes a sample's labels by a few values. A number that is unknown is NaN.
type Summary struct {
	// Class is the class of the whole sample, or "".
	Class string
	// Objects is the number of listed objects or, without a list, of the mask's connected regions.
	Objects float64
	// Size is the mean share of the image that an object covers.
	Size float64
	// Contrast is the absolute difference between an object's mean colour and the mean colour just around it, relative
	// to that colour's brightness, and averaged over the objects.
	Contrast float64
	// Background is the mean brightness just around the objects.
	Background float64
}
