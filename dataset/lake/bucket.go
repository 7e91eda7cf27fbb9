package lake

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"hone/internal/invalid"
	"hone/internal/outage"
	"hone/loop"
)

// bucket is a store in S3 or an S3-compatible service; objects keep their keys, below a prefix. The client retries
// timeouts and server errors with jittered exponential backoff for a few seconds, bounded by the context.
type bucket struct {
	lake   *Lake
	cache  *cache
	client *minio.Client
	// multipartClient is the client for multipart uploads. The other client would add a CRC32C to the MD5 of each part,
	// and R2 rejects two checksums.
	multipartClient *minio.Client
	endpoint        string
	name            string
	prefix          string // empty, or ends in a slash
	google          bool   // Google Cloud Storage accepts only MD5 checksums
	// answeredAsGoogle also recognises Google Cloud Storage behind a private endpoint.
	answeredAsGoogle atomic.Bool

	// markedAt is when the last write of a leader's mark ended. markMu guards it, and serialises those writes.
	markMu   sync.Mutex
	markedAt time.Time
}

const (
	// fetchAttempts is how often a truncated or corrupt download is tried.
	fetchAttempts = 3
	// multipartSize is the part size of a multipart upload, which may have 10,000 parts. One part is in memory at a
	// time.
	multipartSize = 64 << 20
)

// These are variables so that tests can lower them.
var (
	// maxSinglePut is the largest object uploaded in one request; the store verifies it against the digest in its key.
	// Larger objects use a multipart upload with a checksum per part, and become visible once all parts have arrived.
	maxSinglePut int64 = 512 << 20
	// idleTimeout is how long a connection may go without transferring a byte.
	idleTimeout = time.Minute
)

// openBucket creates the store for s3://BUCKET/PREFIX from the standard AWS settings, without sending a request. It
// also wraps the lake's disk, so that the cache shrinks when the disk is full.
func openBucket(l *Lake, bucketURL string, cacheLimit int64) (*bucket, error) {
	rest, isS3 := strings.CutPrefix(bucketURL, "s3://")
	name, prefix, _ := strings.Cut(strings.TrimRight(rest, "/"), "/")
	problem := s3utils.CheckValidBucketName(name)
	validPrefix := (prefix == "" || fs.ValidPath(prefix)) && !strings.ContainsAny(prefix, "?#")
	if !isS3 || !validPrefix {
		problem = errors.New("the prefix must be a slash-separated path")
	}
	if problem != nil {
		return nil, invalid.Errorf("lake", "%q is not s3://BUCKET or s3://BUCKET/PREFIX: %v", bucketURL, problem).
			WithRemedy("set the endpoint with AWS_ENDPOINT_URL and the region with AWS_REGION")
	}
	if prefix != "" {
		prefix += "/"
	}

	settings, err := loadAWSSettings(context.Background())
	if err != nil {
		return nil, err
	}

	region := settings.region
	if settings.endpoint != "" {
		region = cmp.Or(region, "us-east-1") // the default of S3-compatible stores
	}

	b := &bucket{lake: l, endpoint: cmp.Or(settings.endpoint, "https://s3.amazonaws.com"), name: name, prefix: prefix}
	endpoint, err := url.Parse(b.endpoint)
	isHTTP := err == nil && (endpoint.Scheme == "http" || endpoint.Scheme == "https")
	if !isHTTP || endpoint.Host == "" || strings.Trim(endpoint.Path, "/") != "" {
		return nil, invalid.Errorf("AWS_ENDPOINT_URL", "%q is not the URL of a server", b.endpoint).
			WithRemedy("as in http://127.0.0.1:7071, without a path")
	}

	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	if settings.rootCAs != nil && transport.TLSClientConfig != nil {
		transport.TLSClientConfig.RootCAs = settings.rootCAs
	}

	transport.MaxIdleConnsPerHost = transport.MaxIdleConns // concurrent range reads keep their connections

	limitIdleTime(transport, idleTimeout)

	options := minio.Options{
		Creds:        settings.credentials,
		Secure:       secure,
		Region:       region,
		BucketLookup: bucketLookup(settings.addressing, endpoint, name),
		Transport:    googleDetector{transport, &b.answeredAsGoogle},
	}
	b.multipartClient, err = minio.New(endpoint.Host, &options)
	if err != nil {
		return nil, err
	}

	options.TrailingHeaders = true // the one difference between the two clients: see bucket.multipartClient
	b.client, err = minio.New(endpoint.Host, &options)
	if err != nil {
		return nil, err
	}

	// Use dual-stack endpoints only on request: their host names may not resolve in private networks.
	dualStack, _ := strconv.ParseBool(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"))
	b.client.SetS3EnableDualstack(dualStack)
	b.multipartClient.SetS3EnableDualstack(dualStack)

	b.google = s3utils.IsGoogleEndpoint(*endpoint)
	b.cache, err = newCache(l, cacheLimit)
	if err == nil {
		l.disk = evictingDisk{l.disk, b.cache}
	}
	return b, err
}

// limitIdleTime gives each of the transport's connections an idle timeout. A timeout for the whole request would limit
// the size of objects.
func limitIdleTime(transport *http.Transport, limit time.Duration) {
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return idleTimeoutConn{conn, limit}, nil
	}
}

// put uploads a draft, the finished temporary file of an object, and succeeds once the store has acknowledged it. The
// draft then becomes the cached copy, because the writer of an object is often its first reader. If caching fails, the
// object is fetched on demand.
func (b *bucket) put(ctx context.Context, draft string, key Key, size int64) error {
	f, err := b.lake.root.Open(draft)
	if err != nil {
		return err
	}
	defer f.Close()

	digest := key.Digest
	if key.Kind == SamplePack {
		digest = loop.Digest{} // its key is not the SHA-256 of its bytes
	}
	if err := b.upload(ctx, key.String(), f, size, digest, map[string]string{}); err != nil {
		return err
	}

	entry := b.cache.pin(key.String())
	defer b.cache.unpin(entry)

	unlock, err := entry.lock(ctx)
	if err == nil {
		defer unlock()
	}

	// install moves the draft into the cache. The draft is removed instead if the entry cannot be locked, if install
	// fails, or if there is a valid cached copy already, which must not change under its readers.
	if err != nil || b.cache.isValid(ctx, entry) || b.cache.install(entry, draft, key, size) != nil {
		_ = b.lake.disk.remove(draft)
	}
	return nil
}

// upload stores a file. The store verifies a single-request upload against its digest or, if that is zero, its CRC-32C,
// and each part of a multipart upload against its MD5.
func (b *bucket) upload(
	ctx context.Context, name string, f *os.File, size int64, digest loop.Digest, metadata map[string]string,
) error {
	client := b.multipartClient
	options := minio.PutObjectOptions{
		PartSize:       uint64(min(maxSinglePut, multipartSize)),
		SendContentMd5: true,
		UserMetadata:   metadata,
	}

	if size <= maxSinglePut {
		if !b.google {
			header, checksum, err := uploadChecksum(io.NewSectionReader(f, 0, size), digest)
			if err != nil {
				return err
			}
			metadata[header] = base64.StdEncoding.EncodeToString(checksum)
		}
		client = b.client
		options = minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: b.google, UserMetadata: metadata}
	}

	_, err := client.PutObject(ctx, b.name, b.prefix+name, f, size, options)
	return b.mapError(err)
}

// uploadChecksum returns the checksum of an upload, and its header. It reads the content only if digest is zero.
func uploadChecksum(content io.Reader, digest loop.Digest) (header string, checksum []byte, err error) {
	if !digest.IsZero() {
		return "x-amz-checksum-sha256", digest[:], nil
	}
	crc := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	_, err = io.Copy(crc, content)
	return "x-amz-checksum-crc32c", crc.Sum(nil), err
}

// hold downloads an object into the cache if necessary, and protects it from eviction until done is called.
func (b *bucket) hold(ctx context.Context, key string) (done func(), err error) {
	entry := b.cache.pin(key)
	if err := b.ensureCached(ctx, entry); err != nil {
		b.cache.unpin(entry)
		return nil, err
	}
	return func() { b.cache.unpin(entry) }, nil
}

// ensureCached downloads the object unless the cache has a valid copy.
func (b *bucket) ensureCached(ctx context.Context, entry *cacheEntry) error {
	unlock, err := entry.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()

	if b.cache.isValid(ctx, entry) {
		return nil
	}

	for range fetchAttempts {
		err = b.fetch(ctx, entry)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return err
}

// fetch downloads an object and caches it if its digest matches its key.
func (b *bucket) fetch(ctx context.Context, entry *cacheEntry) error {
	in, err := b.open(ctx, entry.key, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer in.Close()

	d, err := b.lake.draft(ctx)
	if err != nil {
		return cacheError(err)
	}

	key, _ := ParseKey(entry.key) // the lake has validated it
	d.sum = nil                   // verify hashes the bytes
	if err := b.lake.verify(ctx, io.TeeReader(in, d), entry.key); err != nil {
		d.discard()
		if errors.Is(err, ErrCorrupt) {
			return err
		}
		return cacheError(err)
	}

	err = d.finish()
	if err == nil {
		err = b.cache.install(entry, d.path, key, d.size)
	}
	if err != nil {
		_ = b.lake.disk.remove(d.path)
		return cacheError(err)
	}
	return nil
}

// cacheError wraps a failure to cache an object. The result never matches fs.ErrNotExist, so that a missing local
// directory is not mistaken for a missing object.
func cacheError(err error) error { return fmt.Errorf("%w: copy: %s", loop.ErrUnavailable, err.Error()) }

// readRanges caches the whole object when ranges of it are read repeatedly, as in an export. An occasional read uses
// range requests, so that viewing one sample does not wait for a whole pack.
func (b *bucket) readRanges(ctx context.Context, wanted loop.Address, use func(rangeReader) error) error {
	request := func(offset, length int64) ([]byte, error) { return b.requestRange(ctx, wanted.Key, offset, length) }
	isOccasional := wanted.Length > 0 && b.cache.useRangeRequest(wanted.Key, wanted.Offset, wanted.Length)
	if isOccasional && use(request) == nil {
		return nil
	}

	// After a failed request, the full download reports the precise error.
	done, err := b.hold(ctx, wanted.Key)
	if err != nil {
		return err
	}
	defer done()
	return directory{b.lake}.readRanges(ctx, wanted, use)
}

// requestRange is the [rangeReader] of an object in the bucket.
func (b *bucket) requestRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	first := offset
	last := offset + length - 1
	if offset == atEnd {
		// A longer range takes no more time, and often has the bytes of the next request.
		length = max(length, largeRange)
		first = 0
		last = -length // the client's notation for a suffix
	}

	options := minio.GetObjectOptions{}
	if err := options.SetRange(first, last); err != nil {
		return nil, err
	}
	in, info, _, err := (&minio.Core{Client: b.client}).GetObject(ctx, b.name, b.prefix+key, options)
	if err != nil {
		return nil, b.mapError(err)
	}
	defer in.Close()

	isShortObject := offset == atEnd && info.Size >= 0 && info.Size < length
	if isShortObject {
		length = info.Size
	}
	content := make([]byte, length)
	_, err = io.ReadFull(in, content)
	return content, err
}

func (b *bucket) invalidate(key string) { b.cache.evictIfUnused(key) }

func (b *bucket) walk(ctx context.Context, folder string, visit func(path string, file fileInfo) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // stops the listing on an early return

	options := minio.ListObjectsOptions{Prefix: b.prefix + folder + "/", Recursive: true}
	for o := range b.client.ListObjectsIter(ctx, b.name, options) {
		if o.Err != nil || !visit(strings.TrimPrefix(o.Key, b.prefix), fileInfo{o.Size, o.LastModified}) {
			return b.mapError(o.Err)
		}
	}
	return ctx.Err()
}

// remove does not touch the caches of other processes; LRU eviction clears those eventually.
func (b *bucket) remove(ctx context.Context, key string) error {
	b.cache.evictIfUnused(key)
	err := b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{})
	return ignoring(b.mapError(err), fs.ErrNotExist)
}

// open starts a download, bypassing the cache.
func (b *bucket) open(ctx context.Context, key string, options minio.GetObjectOptions) (io.ReadCloser, error) {
	in, _, _, err := (&minio.Core{Client: b.client}).GetObject(ctx, b.name, b.prefix+key, options)
	if err != nil {
		return nil, b.mapError(err)
	}
	return in, nil
}

// mapError translates an S3 client error into this package's errors. A missing bucket must not be mistaken for a
// permanently missing object. A non-retryable error gets a remedy but is still loop.ErrUnavailable, because an operator
// may fix its cause.
func (b *bucket) mapError(err error) error {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	switch {
	case err == nil:
		return nil
	case response.Code == minio.NoSuchKey:
		return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	case isPermanent(response):
		return fmt.Errorf("%w: %w", loop.ErrUnavailable, b.permanentError(response))
	case errors.Is(err, context.Canceled): // the caller has given up, which says nothing about the store
		return fmt.Errorf("%w: %w", loop.ErrUnavailable, err)
	}

	// The URL of a failed request would add the key of an object to the message.
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	failure := &outage.Error{Store: fmt.Sprintf("bucket %q at %s", b.name, b.endpoint), Err: err}
	if !errors.Is(err, context.DeadlineExceeded) { // the caller may have had little time
		b.lake.health.outage.Store(failure)
	}
	return fmt.Errorf("%w: %w", loop.ErrUnavailable, failure)
}

// isPermanent reports whether retrying the request would give the same error response.
func isPermanent(response minio.ErrorResponse) bool {
	switch response.StatusCode {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusPreconditionFailed, http.StatusTooManyRequests:
		return false
	}
	return response.StatusCode >= 300 && response.StatusCode < 500
}

// permanentError describes a non-retryable response and suggests a remedy.
func (b *bucket) permanentError(response minio.ErrorResponse) *loop.Error {
	problem := invalid.Errorf("lake", "bucket %q at %s: %s", b.name, b.endpoint,
		strings.TrimSuffix(response.Error(), "."))
	problem.Remedy = "check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and the clock; the credentials must allow listing, reading, writing and deleting objects"
	if response.Code == minio.NoSuchBucket {
		problem.Remedy = "create the bucket or name another, and check AWS_ENDPOINT_URL and AWS_REGION"
	}
	return problem
}

// idleTimeoutConn fails when no byte has been transferred in either direction for idleTimeout. If the peer vanishes
// silently, the kernel would otherwise wait about 15 minutes.
type idleTimeoutConn struct {
	net.Conn
	idleTimeout time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout))
	return c.Conn.Write(p)
}
