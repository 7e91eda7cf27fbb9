package shapes

import (
	"context"

	"hone/dataset/media/imagefile/pngwrite"
	"hone/gpuworker"
	"hone/loop"
)

// GeneratorName is the generator's name in campaigns.
const GeneratorName = "shapes"

// Generator generates samples of the shapes world: an image (image.png) and its label (label.json). It is safe for
// concurrent use.
type Generator struct {
	World World
}

var _ gpuworker.Generator = Generator{}

// Outputs returns the members that every sample has.
func (Generator) Outputs() []string { return []string{ImageMember, LabelMember} }

// Describe returns the generator's name and version. The null world has its own version, because it renders the same
// scenarios differently.
func (g Generator) Describe() loop.Generator {
	version := "2"
	if g.World.Null {
		version = "2-null"
	}
	return loop.Generator{Name: GeneratorName, Version: version, Deterministic: true}
}

// Make renders every sample of the work, in order.
func (g Generator) Make(
	ctx context.Context, work gpuworker.Work, emit func(index uint64, members []loop.Member) error,
) error {
	renderer, err := NewRenderer(work.Space, g.World)
	if err != nil {
		return err
	}

	for _, s := range work.Samples {
		if err := ctx.Err(); err != nil {
			return err
		}
		members, err := renderer.Members(s.Scenario.Codes, s.Seed)
		if err != nil {
			return err
		}
		if err := emit(s.Name.Index, members); err != nil {
			return err
		}
	}
	return nil
}

// Members renders one sample and encodes it.
func (r *Renderer) Members(codes []loop.Code, seed uint64) ([]loop.Member, error) {
	picture, class, err := r.Render(codes, seed)
	if err != nil {
		return nil, err
	}

	label, err := writeLabel(class)
	if err != nil {
		return nil, err
	}
	return []loop.Member{{Ext: ImageMember, Bytes: picture.PNG()}, {Ext: LabelMember, Bytes: label}}, nil
}

// PNG encodes the image as a grayscale PNG. The generator is deterministic, so the bytes must not depend on the version
// of Go, as those of image/png do.
func (p *Picture) PNG() []byte {
	return pngwrite.Pixels{Width: Side, Height: Side, Channels: 1, Bits: 8}.Encode(p[:])
}
