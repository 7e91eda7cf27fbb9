package camerafit

import "hone/tests/long"

func init() {
	long.Tests("TheBlurAndNoiseOfLargeImagesAreFittedAtFullResolution", "OtherContentIsNotMistakenForAnotherFraming")
}
