package lake

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/dataset/lake/laketest"
	"hone/loop"
	"hone/tests/long"
)

// Starting an S3 server is slow, so related behaviours are subtests that share one.

// openNode opens a bucket as one node does: with a local directory of its own, and so with an empty cache.
func openNode(t *testing.T, bucketURL string) *Lake {
	t.Helper()
	return openWith(t, Options{Dir: t.TempDir(), Bucket: bucketURL})
}

func bucketOf(l *Lake) *bucket { return l.store.(*bucket) }

// Each of the listed tests also runs on its own, in a directory.
func TestALakeInABucketBehavesLikeOneInADirectory(t *testing.T) {
	long.Medium(t)
	bucketURL, _ := laketest.Bucket(t)
	t.Setenv(bucketVariable, bucketURL)

	for _, test := range []func(*testing.T){
		TestAKeyIsMadeOfTheKindTheEpochAndTheDigest,
		TestAnObjectIsReadByItsKeyOrFromItsFile,
		TestPutIsIdempotent,
		TestEqualBytesHaveAnotherKeyInEachEpoch,
		TestConcurrentPutsOfAnObjectNeverExposeAPartOfIt,
		TestAPutWhoseWriterFailsStoresNothing,

		TestARangeWithinAnObjectIsRead,
		TestARangeOutsideAnObjectIsRejected,
		TestOpenObjectReturnsTheBytesAndTheSize,
		TestAnIntactObjectPassesVerification,
		TestAMissingObjectIsErrNotExist,
		TestReadsAndPutsFailOnceTheirContextIsCancelled,
		TestAnInvalidKeyIsRejectedByEveryReader,

		TestOneOfSeveralConcurrentClustersGetsTheLakeAndKeepsIt,

		TestManyObjectsAreListed,
		TestAListingHasAllKindsOfItsFolderAndNoOthers,
		TestAListingSkipsFilesThatHoneDidNotWrite,
		TestOnlyAFolderOfObjectsCanBeListed,
		TestAListingFailsOnceItsContextIsCancelled,
		TestAnObjectMayBeDeletedTwiceAndIsThenMissing,
		TestDeleteRejectsAPathThatIsNotAKey,
		TestPacksReturnsEachPackOfAPartOnce,
		TestPacksReturnsEachPackOfAnAddressObjectOnce,
		TestPacksFailsForAnObjectWithoutAddresses,
		TestPacksFailsForACorruptOrMissingObject,

		TestAPartHasItsKindEpochAndRowCount,
		TestSamplesAreReadBackUnchanged,
		TestEqualSamplesGiveTheSamePart,
		TestAPartIsReadOnlyWithTheSpaceThatItWasWrittenFor,
		TestAnObjectIsNotReadAsAnotherKind,
		TestAPartThatIsNotParquetCannotBeRead,

		TestAMergedPartHasTheLiveRowsOfItsInputs,
		TestAMergeStopsAtTheFirstIncompatiblePart,
		TestAMergeDropsVoidRows,
		TestAMergeFailsAndNamesAMissingPart,

		TestEachWorkerHasItsOwnStagingArea,
		TestStagingAFileAgainReplacesIt,
		TestAnUnknownWorkerHasNoStagedUnits,
		TestStagedUnitsAreListedInOrderWithoutOtherFolders,
		TestStagingWorkersAreListedWithoutOtherFolders,
		TestASweepRemovesOneWorkersUnitAndMayBeRepeated,
		TestASweptUnitCanBeStagedAgain,

		TestASnapshotIsNamedAndOpenedByItsTime,
		TestSnapshotsAreListedNewestFirst,
		TestASnapshotWhoseWriterFailsIsNotStored,
		TestADeletedSnapshotCannotBeOpened,
		TestDeletingASnapshotTwiceSucceeds,
		TestUsageCountsTheFilesAndBytesOfEachKind,
	} {
		qualifiedName := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		t.Run(strings.TrimPrefix(qualifiedName, "hone/dataset/lake.Test"), test)
	}
}

func TestNodesWithTheSamePrefixShareALake(t *testing.T) {
	bucketURL, storeDir := laketest.Bucket(t)
	writer := openNode(t, bucketURL+"/some/lake/") // the final slash makes no difference
	reader := openNode(t, bucketURL+"/some/lake")
	storedPath := func(object loop.Object) string { return filepath.Join(storeDir, "some/lake", object.Key) }

	t.Run("it belongs to one cluster", func(t *testing.T) {
		must(t, writer.Claim(t.Context(), "one"))

		checkErrorIs(t, "the same cluster's claim", reader.Claim(t.Context(), "one"), nil)
		checkErrorIs(t, "another cluster's claim", reader.Claim(t.Context(), "two"), loop.ErrConflict)
	})

	// C16
	t.Run("an object is stored under its key", func(t *testing.T) {
		object := put(t, writer, Pack, 1, []byte("stored"))

		if got := readFile(t, storedPath(object)); string(got) != "stored" {
			t.Errorf("got %q in the bucket, want %q", got, "stored")
		}
	})

	t.Run("another node gets a local copy", func(t *testing.T) {
		object := put(t, writer, Pack, 1, []byte("copied"))

		path, done, err := reader.Path(t.Context(), object.Key)
		must(t, err)
		defer done()

		if got := readFile(t, path); string(got) != "copied" {
			t.Errorf("got %q in the cache, want %q", got, "copied")
		}
	})

	t.Run("an object that is corrupt in the bucket is not read", func(t *testing.T) {
		object := put(t, writer, Pack, 1, []byte("corrupt"))
		flipBit(t, storedPath(object), 6)

		_, readErr := reader.Read(t.Context(), object.Key)
		_, _, pathErr := reader.Path(t.Context(), object.Key)

		checkErrorIs(t, "read", readErr, ErrCorrupt)
		checkErrorIs(t, "find the path", pathErr, ErrCorrupt)
	})

	t.Run("a second put repairs a corrupt object", func(t *testing.T) {
		object := put(t, writer, Pack, 1, []byte("repaired"))
		flipBit(t, storedPath(object), 7)

		put(t, reader, Pack, 1, []byte("repaired"))

		checkContent(t, openNode(t, bucketURL+"/some/lake"), object.Key, []byte("repaired"))
	})
}

// minPartSize is the smallest part of a multipart upload that S3 accepts.
const minPartSize = 5 << 20

func TestAMultipartUploadStoresOneObject(t *testing.T) {
	long.Medium(t)
	bucketURL, storeDir := laketest.Bucket(t)
	setForTest(t, &maxSinglePut, minPartSize)

	object := put(t, openNode(t, bucketURL), Manifest, 1, bytes.Repeat([]byte(digits), 1<<20+1))

	info, err := os.Stat(filepath.Join(storeDir, object.Key))
	must(t, err)
	if info.Size() != object.Bytes {
		t.Errorf("got %d bytes in the bucket, want %d", info.Size(), object.Bytes)
	}
	checkErrorIs(t, "verify on another node", openNode(t, bucketURL).Verify(t.Context(), object.Key), nil)
}

// faultyProxy is a proxy in front of the S3 server, which injects faults.
type faultyProxy struct {
	server http.Handler

	mu        sync.Mutex
	method    string
	remaining int
	fault     http.HandlerFunc
}

// startFaultyProxy routes the requests of lakes that are opened afterwards through a proxy.
func startFaultyProxy(t *testing.T) *faultyProxy {
	t.Helper()
	serverURL, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	must(t, err)

	proxy := &faultyProxy{server: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(serverURL)
		r.Out.Host = r.In.Host // the signature covers it
	}}}
	t.Setenv("AWS_ENDPOINT_URL", serve(t, proxy.ServeHTTP))
	return proxy
}

// inject lets fault handle the next count requests that have the method, until the test ends.
func (p *faultyProxy) inject(t *testing.T, method string, count int, fault http.HandlerFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.method = method
	p.remaining = count
	p.fault = fault

	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.remaining = 0
	})
}

func (p *faultyProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler := p.server
	p.mu.Lock()
	if r.Method == p.method && p.remaining > 0 {
		p.remaining--
		handler = p.fault
	}
	p.mu.Unlock()

	handler.ServeHTTP(w, r)
}

func throttle(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusServiceUnavailable)
	fmt.Fprint(w, `<Error><Code>SlowDown</Code><Message>Reduce your request rate.</Message></Error>`)
}

func disconnect(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// truncate sends the first half of the server's response, and disconnects.
func (p *faultyProxy) truncate(w http.ResponseWriter, r *http.Request) {
	response := httptest.NewRecorder()
	p.server.ServeHTTP(response, r)
	maps.Copy(w.Header(), response.Header())
	w.Write(response.Body.Next(response.Body.Len() / 2))
	disconnect(w, r)
}

// stall sends a header, and then nothing until the client gives up.
func stall(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Length", "200000")
	w.WriteHeader(http.StatusOK)
	http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

func TestAFailingRequestIsRetriedUntilItsContextEnds(t *testing.T) {
	long.Large(t)
	bucketURL, storeDir := laketest.Bucket(t)
	proxy := startFaultyProxy(t)
	setForTest(t, &idleTimeout, time.Second)
	content := bytes.Repeat([]byte("pack"), 50_000)
	writer := openNode(t, bucketURL)
	object := put(t, writer, Pack, 1, content)

	for name, fault := range map[string]http.HandlerFunc{"throttled": throttle, "disconnected": disconnect} {
		t.Run("a put succeeds after being "+name, func(t *testing.T) {
			proxy.inject(t, http.MethodPut, 2, fault)

			_, err := writer.Put(t.Context(), Pack, 1, 1, writing(fmt.Append(nil, string(content), name)))

			checkErrorIs(t, "put", err, nil)
			checkNoDrafts(t, writer)
		})
	}

	for name, fault := range map[string]http.HandlerFunc{
		"throttled":    throttle,
		"disconnected": disconnect,
		"truncated":    proxy.truncate,
		"stalled":      stall,
	} {
		t.Run("a read succeeds after being "+name, func(t *testing.T) {
			reader := openNode(t, bucketURL)
			proxy.inject(t, http.MethodGet, 2, fault)

			checkContent(t, reader, object.Key, content)
			checkNoDrafts(t, reader)
		})
	}

	t.Run("a put that is cancelled midway stores nothing", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		proxy.inject(t, http.MethodPut, math.MaxInt, func(w http.ResponseWriter, r *http.Request) {
			io.CopyN(io.Discard, r.Body, 1000)
			cancel()
			disconnect(w, r)
		})

		_, err := writer.Put(ctx, Pack, 7, 1, writing(content))

		checkErrorIs(t, "put", err, context.Canceled)
		checkErrorIs(t, "find the epoch's folder", errorOf(os.Stat(filepath.Join(storeDir, "packs/7"))), fs.ErrNotExist)
		checkNoDrafts(t, writer)
	})

	t.Run("a cancelled read does not report the object as missing", func(t *testing.T) {
		reader := openNode(t, bucketURL)
		proxy.inject(t, http.MethodGet, math.MaxInt, disconnect)

		_, err := reader.Read(cancelledContext(t), object.Key)

		if !errors.Is(err, context.Canceled) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want context.Canceled and not ErrNotExist", err)
		}
		checkNoDrafts(t, reader)
	})
}

func TestAnInvalidBucketSettingIsReportedAtTheStartWithARemedy(t *testing.T) {
	long.Large(t)
	bucketURL, _ := laketest.Bucket(t)
	stopped := httptest.NewServer(nil)
	stopped.Close()

	for name, c := range map[string]struct {
		lake                  string // bucketURL if empty
		variable, value       string
		wantField, wantRemedy string
	}{
		"no bucket name": {
			lake:       "s3://",
			wantField:  "lake",
			wantRemedy: "AWS_ENDPOINT_URL",
		},
		"a query in the URL": {
			lake:       bucketURL + "/x?endpoint=y",
			wantField:  "lake",
			wantRemedy: "AWS_ENDPOINT_URL",
		},
		"a prefix outside the bucket": {
			lake:       bucketURL + "/../x",
			wantField:  "lake",
			wantRemedy: "AWS_ENDPOINT_URL",
		},
		"a missing bucket": {
			lake:       "s3://lost",
			wantField:  "lake",
			wantRemedy: "create the bucket",
		},
		"a wrong secret": {
			variable:   "AWS_SECRET_ACCESS_KEY",
			value:      "x",
			wantField:  "lake",
			wantRemedy: "AWS_SECRET_ACCESS_KEY",
		},
		"an unknown access key": {
			variable:   "AWS_ACCESS_KEY_ID",
			value:      "x",
			wantField:  "lake",
			wantRemedy: "AWS_ACCESS_KEY_ID",
		},
		"no credentials": {
			variable:   "AWS_ACCESS_KEY_ID",
			value:      "",
			wantField:  "AWS_ACCESS_KEY_ID",
			wantRemedy: "AWS_PROFILE",
		},
		"a wrong region": {
			variable:   "AWS_REGION",
			value:      "eu-west-7",
			wantField:  "lake",
			wantRemedy: "AWS_REGION",
		},
		"an endpoint without a scheme": {
			variable:   "AWS_ENDPOINT_URL",
			value:      strings.TrimPrefix(stopped.URL, "http://"),
			wantField:  "AWS_ENDPOINT_URL",
			wantRemedy: "http://",
		},
		"an endpoint with a path": {
			variable:   "AWS_ENDPOINT_URL_S3",
			value:      stopped.URL + "/minio",
			wantField:  "AWS_ENDPOINT_URL",
			wantRemedy: "without a path",
		},
		"a server that is not running": {
			variable:   "AWS_ENDPOINT_URL",
			value:      stopped.URL,
			wantField:  "AWS_ENDPOINT_URL",
			wantRemedy: "check that the server is running",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}

			err := openAndClaim(t, cmp.Or(c.lake, bucketURL))

			rejection, ok := errors.AsType[*loop.Error](err)
			if !ok || rejection.Field != c.wantField || !strings.Contains(rejection.Remedy, c.wantRemedy) {
				t.Errorf("got %v, want an error of %s with %q in its remedy", err, c.wantField, c.wantRemedy)
			}
		})
	}
}

// openAndClaim does what a new server does at its start.
func openAndClaim(t *testing.T, bucketURL string) error {
	l, err := Open(Options{Dir: t.TempDir(), Bucket: bucketURL})
	if err != nil {
		return err
	}
	defer l.Close()
	return l.Claim(t.Context(), "one")
}

// Its objects must not be treated as lost, because an operator may restore the bucket.
func TestAMissingBucketIsUnavailableUntilItIsRestored(t *testing.T) {
	bucketURL, storeDir := laketest.Bucket(t)
	writer := openNode(t, bucketURL)
	reader := openNode(t, bucketURL)
	object := put(t, writer, Pack, 1, []byte("pack"))

	must(t, os.Rename(storeDir, storeDir+"-gone"))

	for action, err := range map[string]error{
		"put":  errorOf(writer.Put(t.Context(), Pack, 1, 0, writing(nil))),
		"read": errorOf(reader.Read(t.Context(), object.Key)),
		"list": listingError(t.Context(), t, writer, "packs"),
	} {
		if !errors.Is(err, loop.ErrUnavailable) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: got %v, want ErrUnavailable and not ErrNotExist", action, err)
		}
		problem, ok := errors.AsType[*loop.Error](err)
		if !ok || !strings.Contains(problem.Remedy, "create the bucket") {
			t.Errorf("%s: got %v, want the remedy to create the bucket", action, err)
		}
	}
	checkNoDrafts(t, writer)
	checkNoDrafts(t, reader)

	must(t, os.Rename(storeDir+"-gone", storeDir))

	checkErrorIs(t, "verify in the restored bucket", reader.Verify(t.Context(), object.Key), nil)
}

// Opening a lake sends no request.
func TestGoogleCloudStorageIsRecognisedByItsEndpoint(t *testing.T) {
	useStaticCredentials(t)

	for endpoint, want := range map[string]bool{"https://storage.googleapis.com": true, "http://store.test": false} {
		t.Setenv("AWS_ENDPOINT_URL", endpoint)

		if got := bucketOf(openNode(t, "s3://bucket")).google; got != want {
			t.Errorf("%s: got google = %t, want %t", endpoint, got, want)
		}
	}
}

// acceptUpload responds to any request of a single or a multipart upload, and stores nothing.
func acceptUpload(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	w.Header().Set("ETag", `"x"`)
	switch {
	case r.URL.Query().Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
	}
}

func TestAnUploadHasAnMD5ForGoogleAndASHA256ForOtherStores(t *testing.T) {
	var lastHeader atomic.Pointer[http.Header]
	useStaticCredentials(t)
	t.Setenv("AWS_ENDPOINT_URL", serve(t, func(w http.ResponseWriter, r *http.Request) {
		lastHeader.Store(&r.Header)
		acceptUpload(w, r)
	}))
	l := openNode(t, "s3://bucket")

	for _, isGoogle := range []bool{true, false} {
		bucketOf(l).google = isGoogle

		put(t, l, Pack, 1, []byte("pack"))

		hasMD5 := lastHeader.Load().Get("Content-Md5") != ""
		hasSHA256 := lastHeader.Load().Get("X-Amz-Checksum-Sha256") != ""
		if hasMD5 != isGoogle || hasSHA256 == isGoogle {
			t.Errorf("google = %t: got MD5 = %t and SHA-256 = %t", isGoogle, hasMD5, hasSHA256)
		}
	}
}

// R2 rejects a second checksum.
func TestEveryUploadHasExactlyOneChecksum(t *testing.T) {
	var uploads atomic.Int32
	store := useTLSStore(t, func(w http.ResponseWriter, r *http.Request) {
		acceptUpload(w, r)
		if r.Method != http.MethodPut {
			return
		}
		uploads.Add(1)
		if got := checksumHeaders(r.Header); len(got) != 1 {
			t.Errorf("%s: got the checksums %v, want one", r.URL, got)
		}
	})
	trustCertificateOf(t, store)
	setForTest(t, &maxSinglePut, minPartSize)
	l := openNode(t, "s3://bucket")

	put(t, l, Pack, 1, []byte("pack"))
	put(t, l, Pack, 1, bytes.Repeat([]byte{1}, minPartSize+1))

	if got := uploads.Load(); got != 3 {
		t.Errorf("got %d uploads, want 3: one object and two parts", got)
	}
}

func checksumHeaders(header http.Header) (names []string) {
	for name := range header {
		if name == "Content-Md5" || name == "X-Amz-Trailer" || strings.HasPrefix(name, "X-Amz-Checksum-") {
			names = append(names, name)
		}
	}
	return names
}
