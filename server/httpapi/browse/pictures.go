package browse

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/coordinator/state"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/lru"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/reviews"
	"hone/server/httpapi/route"
	"hone/server/report"
)

const (
	pngType  = "image/png"
	jpegType = "image/jpeg"
	mp4Type  = "video/mp4"
	webmType = "video/webm"
	// maxLossy is the largest thumbnail that may be a JPEG. Reviewers look for artifacts in larger ones.
	maxLossy = 512
	// maxDecoding bounds the samples in memory at once, and the cores that drawing takes from the node's other work.
	maxDecoding = 2
	// maxCacheBytes is the cache's memory, and entryBytes what an entry costs beyond its contents.
	maxCacheBytes = 32 << 20
	entryBytes    = 1 << 10
)

// renderCache caches thumbnails and previews.
type renderCache struct {
	lru.Cache[renderKey, *picture]
	// decoding is a semaphore with maxDecoding slots.
	decoding chan struct{}
}

// renderKey identifies a picture by its sample and its options. A preview has the zero drawing.
type renderKey struct {
	digest  loop.Digest
	drawing report.Drawing
	// clip is the member that is played, if any.
	clip string
}

// picture is an encoded thumbnail, or a preview, which has a sample's class and text.
type picture struct {
	encoded []byte
	preview api.SamplePreview
}

func newRenderCache() *renderCache {
	return &renderCache{
		Cache:    lru.Cache[renderKey, *picture]{MaxBytes: maxCacheBytes},
		decoding: make(chan struct{}, maxDecoding),
	}
}

// sizeOf estimates the bytes of a cache entry.
func sizeOf(value *picture) int {
	size := entryBytes + len(value.encoded) + len(value.preview.Class)
	for _, file := range value.preview.Files {
		size += len(file.Member) + len(file.Text)
		for _, turn := range file.Turns {
			size += len(turn.Role) + len(turn.Text)
		}
	}

	return size
}

// locate returns the address of a committed sample, or of a rejected attempt that a campaign kept.
func (c *routes) locate(ctx context.Context, digest loop.Digest, campaign string) (loop.Address, error) {
	found, err := c.Samples.Locate(ctx, []loop.Digest{digest})
	if address, ok := found[digest]; ok || err != nil {
		return address, err
	}

	// The sample is not committed, so search the campaign's rejected attempts. Space stays empty for an unknown
	// campaign.
	query := loop.ReviewQuery{Campaign: campaign, Rejected: true}
	c.View(ctx, func(s *state.State) {
		if requested, ok := s.CampaignSpec(campaign); ok {
			query.Space = requested.Space
			query.AtLeast = s.Sequence()
		}
	})

	if view, ok := c.Samples.(reviews.Rows); ok && query.Space != "" {
		rows, err := view.ReviewRows(ctx, query)
		if err != nil {
			return loop.Address{}, err
		}

		for _, row := range rows {
			if row.Digest != digest {
				continue
			}

			var kept bool // false if the pack of rejected attempts was deleted (C35)
			c.View(ctx, func(s *state.State) { kept = s.References(row.Address.Key) })
			if kept {
				return row.Address, nil
			}
		}
	}

	return loop.Address{}, c.SampleNotFound(ctx, digest)
}

// renderCached returns a sample's cached picture, or else renders it from the sample's members. It completes
// the key with the digest.
func (c *routes) renderCached(
	ctx context.Context, digest, campaign string, key renderKey, render func([]loop.Member) (*picture, error),
) (_ *picture, err error) {
	key.digest, err = sample.ParseDigest(digest)
	if err != nil {
		return nil, err
	}

	// Locate the sample before looking in the cache, which may still have the picture of a deleted one.
	address, err := c.locate(ctx, key.digest, campaign)
	if err != nil {
		return nil, err
	}
	if found, ok := c.pictures.Get(key); ok {
		return found, nil
	}

	if !wait.Send(ctx, c.pictures.decoding, struct{}{}) {
		return nil, fmt.Errorf("other samples are being drawn: %w", loop.ErrUnavailable)
	}
	defer func() { <-c.pictures.decoding }()

	_, members, err := route.ReadSample(ctx, c.Objects, address, key.digest)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", digest, err)
	}

	result, err := render(members)
	isOversized := err == nil && key.clip == "" && sizeOf(result) > maxCacheBytes/4
	if err == nil && !isOversized { // it would evict many thumbnails
		c.pictures.Put(key, result, sizeOf(result))
	}
	return result, err
}

type previewRequest struct {
	route.DigestPath
	Campaign string `query:"campaign" doc:"Also look among the rejected attempts that this campaign kept for review"`
}

func (c *routes) preview(ctx context.Context, in *previewRequest) (api.SamplePreview, error) {
	found, err := c.renderCached(ctx, in.Digest, in.Campaign, renderKey{},
		func(members []loop.Member) (*picture, error) {
			return &picture{preview: report.Preview(members)}, nil
		})
	if err != nil {
		return api.SamplePreview{}, err
	}
	return found.preview, nil
}

type thumbnailRequest struct {
	route.DigestPath
	api.ThumbnailOptions
}

func (c *routes) thumbnail(ctx context.Context, in *thumbnailRequest) (*huma.StreamResponse, error) {
	if in.Level != 0 && in.Window == 0 {
		return nil, c.Problem(ctx, invalid.Errorf("window", "level is set, but window is not").
			WithRemedy("give both, or neither"))
	}

	drawing := report.Drawing{
		Size:     in.Size,
		NoLabels: in.Labels == "off",
		Missed:   in.Missed,
		Window:   in.Window,
		Level:    in.Level,
		Frame:    in.Frame,
	}
	found, err := c.renderCached(ctx, in.Digest, in.Campaign, renderKey{drawing: drawing}, func(members []loop.Member) (*picture, error) {
		if original := report.OriginalJPEG(members); original != nil && drawing.NoLabels && in.Size == api.FullSize {
			return &picture{encoded: original}, nil
		}

		drawn, err := report.Draw(members, drawing)
		if err != nil {
			return nil, invalid.Errorf("digest", "its image cannot be shown: %s", err)
		}
		if drawn == nil {
			return nil, loop.NotFound("digest", "sample %s has no image; its preview has its text", in.Digest)
		}
		encoded, err := encode(drawn, drawing.Size)
		return &picture{encoded: encoded}, err
	})
	if err != nil {
		return nil, c.Problem(ctx, err)
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", http.DetectContentType(found.encoded))
		response.SetHeader("X-Content-Type-Options", "nosniff")
		response.SetHeader("Cache-Control", "private, max-age=600")
		_, _ = response.BodyWriter().Write(found.encoded) // the client may have disconnected
	}}, nil
}

type clipRequest struct {
	route.DigestPath
	Campaign string `query:"campaign" doc:"Also look among the rejected attempts that this campaign kept for review"`
	Member   string `query:"member" required:"true" maxLength:"256" example:"video.mp4" doc:"The sample's file"`
}

func (c *routes) clip(ctx context.Context, in *clipRequest) (*huma.StreamResponse, error) {
	found, err := c.renderCached(ctx, in.Digest, in.Campaign, renderKey{clip: in.Member},
		func(members []loop.Member) (*picture, error) {
			m, ok := lists.First(members, func(m loop.Member) bool { return m.Ext == in.Member })
			if !ok || mediafile.KindOf(m) != mediafile.Clip {
				return nil, loop.NotFound("member", "sample %s has no clip %q", in.Digest, in.Member)
			}
			playable, err := mediareader.Playable(ctx, m)
			if err != nil {
				return nil, invalid.Errorf("member", "it cannot be played: %s", err)
			}
			return &picture{encoded: playable}, nil
		})
	if err != nil {
		return nil, c.Problem(ctx, err)
	}

	// The type is never taken from the file, which a generator has written.
	mediaType := mp4Type
	if http.DetectContentType(found.encoded) == webmType {
		mediaType = webmType
	}
	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", mediaType)
		response.SetHeader("X-Content-Type-Options", "nosniff")
		response.SetHeader("Cache-Control", "private, max-age=600")
		request, w := humago.Unwrap(response)
		http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(found.encoded)) // players seek by ranges
	}}, nil
}

// encode returns a JPEG if the image fills a small thumbnail, which for a photograph takes a tenth of the bytes. Any
// other image is encoded without loss.
func encode(drawn image.Image, size int) ([]byte, error) {
	var out bytes.Buffer
	var err error
	opaquer, ok := drawn.(interface{ Opaque() bool })
	longer := max(drawn.Bounds().Dx(), drawn.Bounds().Dy())
	fillsSmallThumbnail := longer == size && size <= maxLossy
	if fillsSmallThumbnail && ok && opaquer.Opaque() { // JPEG has no transparency
		err = jpeg.Encode(&out, drawn, &jpeg.Options{Quality: 90})
	} else {
		err = (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&out, drawn)
	}
	return out.Bytes(), err
}
