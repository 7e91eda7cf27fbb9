package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"html"
	"image"
	"image/png"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/loop"
	"hone/loop/sample"
)

const (
	examplesPerPage = 60
	evaluatedModels = 10
	// browserConnections is the number of connections that a browser opens to one server.
	browserConnections = 6
	// failuresQuery is the baseline: what an analyst runs for the names of a page of failures, without counts or
	// images.
	failuresQuery = "SELECT example FROM bench.outcomes WHERE model_line = 'net' AND model_version = '9' AND NOT correct ORDER BY loss DESC LIMIT 60 OFFSET %d"
)

// examplePages are the measured pages, by name. Each path ends in ? or &, so that a parameter can be appended.
var examplePages = []webPage{
	{"dataset", "/datasets/photos/1?"}, {"dataset, one level", "/datasets/photos/1?where=f0%3Da&"},
	{"wrong, by loss", "/models/net@9?result=wrong&"}, {"fixed", "/models/net@9?vs=net@0&result=fixed&"},
}

// measureExamples measures the pages that list examples.
func measureExamples(ctx context.Context, cmd *cli.Command) (measures []measure.Measure, err error) {
	dir, err := os.MkdirTemp("", "hone-examples-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	binary, err := testbed.Build(ctx, cmd.String("hone"), dir)
	if err != nil {
		return nil, err
	}
	server, err := testbed.StartServer(ctx, binary, filepath.Join(dir, "server"), false /* secure */)
	if err != nil {
		return nil, err
	}
	defer server.Stop()

	if err := importImages(ctx, server.Client, cmd.Int("samples")); err != nil {
		return nil, err
	}
	if err := evaluateImages(ctx, server.Client, cmd.Int("samples")); err != nil {
		return nil, err
	}

	for _, page := range examplePages {
		url := server.URL + page.path
		name := "web/examples/" + page.name
		firstVisit, _, err := loadExamples(ctx, server.URL, url)
		if err == nil { // waits for the panels beside the grid, which later pages share
			_, _, err = loadExamples(ctx, server.URL, url+"wait=1")
		}

		// Load successive pages of the list, so that no cache has them, each beside the baseline query.
		var withImagesMillis, pageMillis, baselineMillis []float64
		for i := 1; i <= cmd.Int("repeat") && err == nil; i++ {
			var total, document float64
			total, document, err = loadExamples(ctx, server.URL, fmt.Sprint(url, "offset=", i*examplesPerPage))
			if err == nil {
				began := time.Now()
				_, err = server.Client.SQL(ctx, fmt.Sprintf(failuresQuery, i*examplesPerPage), 0)
				withImagesMillis = append(withImagesMillis, total)
				pageMillis = append(pageMillis, document)
				baselineMillis = append(baselineMillis, time.Since(began).Seconds()*1000)
			}
		}

		if err != nil {
			return measures, err
		}

		measures = append(measures,
			measure.Measure{
				Name:  name + "/page",
				Value: measure.Median(pageMillis),
				Unit:  "ms",
				Note:  "the median; the baseline is SQL for the names of 60 failures",
			}.Against(measure.Median(baselineMillis)).WithGoal(measure.Median(pageMillis) < 300, "< 300"),
			measure.Measure{
				Name:  name + "/with images",
				Value: measure.Median(withImagesMillis),
				Unit:  "ms",
				Note:  "the page, and then its 60 images over six connections",
			}.WithGoal(measure.Median(withImagesMillis) < 300, "< 300"),
			measure.Measure{
				Name:  name + "/first visit",
				Value: firstVisit,
				Unit:  "ms",
				Note:  "with images; it also finds the evaluation set, and starts counting the whole set",
			})
	}

	return measures, nil
}

// thumbnails captures the paths of a page's sample images.
var thumbnails = regexp.MustCompile(`<img src="[./]*(v1/samples/[^"]+)"`)

// loadExamples loads a page and its images, and returns the milliseconds for both, and for the page alone.
func loadExamples(ctx context.Context, server, url string) (whole, document float64, _ error) {
	began := time.Now()
	page, err := download(ctx, url)
	if err != nil {
		return 0, 0, err
	}

	document = time.Since(began).Seconds() * 1000
	images := thumbnails.FindAllSubmatch(page, -1)
	if len(images) != examplesPerPage {
		return 0, 0, fmt.Errorf("%s has %d images, not %d: raise --samples", url, len(images), examplesPerPage)
	}

	var loading errgroup.Group
	loading.SetLimit(browserConnections)
	for _, image := range images {
		loading.Go(func() error {
			_, err := download(ctx, server+"/"+html.UnescapeString(string(image[1])))
			return err
		})
	}

	err = loading.Wait()
	return time.Since(began).Seconds() * 1000, document, err
}

// download returns the body of a successful response.
func download(ctx context.Context, url string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}

	resp, err := browserClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

var browserClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: browserConnections}}

// importImages imports different PNGs of 28 × 28 pixels as the dataset photos.
func importImages(ctx context.Context, client *api.Client, n int) error {
	const unitSize = 512
	request := api.Import{Space: testbed.Space, Split: "evaluation", Origin: "real"}
	encoder := png.Encoder{CompressionLevel: png.NoCompression, BufferPool: new(oneBuffer)}
	img := image.NewGray(image.Rect(0, 0, 28, 28))
	pixels := rand.NewChaCha8([32]byte{})
	for first := 0; first < n; first += unitSize {
		size := min(unitSize, n-first)
		unit := api.ImportedUnit("photos", sample.Evaluation, uint64(first), size)
		// A unit is staged as two files: the archive of its images, and a JSON line that describes each.
		var bundle, rows []byte
		for i := range size {
			var encoded bytes.Buffer
			_, _ = pixels.Read(img.Pix) // it never fails
			if err := encoder.Encode(&encoded, img); err != nil {
				return err
			}

			extended, digest, err := sample.AppendSample(bundle, unit.Name(i).Key(),
				[]loop.Member{{Ext: "image.png", Bytes: encoded.Bytes()}})
			if err != nil {
				return err
			}

			levels := make([]string, testbed.Factors)
			for f := range levels {
				levels[f] = fmt.Sprintf(`"f%d":%q`, f, testbed.Level(first+i, f))
			}
			example, _, _ := testbed.OutcomeRow(first + i)
			rows = fmt.Appendf(rows, `{"example":%q,"scenario":{%s},"digest":%q,"bytes":%d}`+"\n",
				example, strings.Join(levels, ","), digest, len(extended)-len(bundle))
			bundle = extended
		}

		for name, content := range map[string][]byte{loop.Bundle: bundle, api.ImportRows: rows} {
			if err := client.Stage(ctx, api.ImportWorker, unit, name, bytes.NewReader(content)); err != nil {
				return err
			}
		}
		request.Units = append(request.Units, api.ImportUnit{Samples: size, Rows: sha256.Sum256(rows)})
	}

	_, err := client.ImportDataset(ctx, "photos", request)
	return err
}

// oneBuffer lets a sequential PNG encoder reuse its memory.
type oneBuffer struct{ buffer *png.EncoderBuffer }

func (o *oneBuffer) Get() *png.EncoderBuffer  { return o.buffer }
func (o *oneBuffer) Put(b *png.EncoderBuffer) { o.buffer = b }

// evaluateImages posts and seals the outcomes of each model on all images, of which it fails a random fifth.
func evaluateImages(ctx context.Context, client *api.Client, n int) error {
	const postSize = 50_000
	random := rand.New(rand.NewPCG(1, 2))
	var sealed api.Model
	for version := range evaluatedModels {
		for first := 0; first < n; first += postSize {
			var rows []byte
			for i := first; i < min(n, first+postSize); i++ {
				example, _, _ := testbed.OutcomeRow(i)
				loss := random.Float64()
				rows = fmt.Appendf(rows, `{"example":%q,"correct":%t,"loss":%.6f}`+"\n", example, loss < 0.8, loss)
			}

			o := api.OutcomesOptions{
				Space:       testbed.Space,
				Model:       fmt.Sprint("net@", version),
				EvalSet:     "photos@1",
				ContentType: api.NDJSON,
			}
			if _, err := client.PostOutcomes(ctx, o, bytes.NewReader(rows)); err != nil {
				return err
			}
		}

		var err error
		sealed, err = client.SealModel(ctx, "net", fmt.Sprint(version), int64(n))
		if err != nil {
			return err
		}
	}

	_, err := client.SQL(ctx, "SELECT 1", sealed.Sequence) // waits until the view has all rows
	return err
}
