//go:build linux

package integration

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/tests/await"
)

// tortureBucket is an S3 server behind a proxy, which answers 503 while the bucket is absent.
type tortureBucket struct {
	url string
	// dir has each object as a file.
	dir    string
	absent atomic.Bool
}

// useBucket moves the lake of a rack that has not started into a bucket.
func (r *rack) useBucket() {
	b := &tortureBucket{}
	b.url, b.dir = laketest.Bucket(r.t)
	store, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	if err != nil {
		r.t.Fatal(err)
	}

	proxy := httputil.NewSingleHostReverseProxy(store) // it keeps the Host header, which is signed
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if b.absent.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, request)
	}))
	if r.net != nil { // the hosts reach this process only on the bridge
		_ = front.Listener.Close()
		if front.Listener, err = net.Listen("tcp", r.net.subnet+"254:0"); err != nil {
			r.t.Fatal(err)
		}
	}
	front.Start()
	r.t.Cleanup(front.Close)

	r.t.Setenv("AWS_ENDPOINT_URL", front.URL)
	r.bucket = b
}

// lakeLocation is the value of --lake.
func (r *rack) lakeLocation() string {
	if r.bucket != nil {
		return r.bucket.url
	}
	return r.lake.at
}

// lakeFiles is the folder in which the checker finds the lake's objects.
func (r *rack) lakeFiles() string {
	if r.bucket != nil {
		return r.bucket.dir
	}
	return r.show(r.lake, "lake")
}

// duringCampaign causes a fault while a campaign of its own has work, which must end by itself afterwards.
func (m *tormentor) duringCampaign(fault func()) {
	name := fmt.Sprint("storage", m.random.Uint32())
	m.put(shapes.SpaceDocument, nil, []string{fmt.Sprintf(
		"{name: %s, space: shapes, policy: eager, generator: shapes, samples: 600, unit_size: 50, gates: [format, blank]}", name)})
	fault()
	m.awaitDataset(name, 1)
}

func (m *tormentor) hideBucket() {
	d := m.between(5*time.Second, 45*time.Second)
	m.say("for %v", d.Round(time.Millisecond))
	m.duringCampaign(func() {
		m.bucket.absent.Store(true)
		m.pause(d)
		m.bucket.absent.Store(false)
	})
}

// fillDisk takes all of a disk's free space, or all but a little, until free is called.
func (m *tormentor) fillDisk(dir string) (free func()) {
	ballast := filepath.Join(dir, "ballast")
	file, err := os.Create(ballast)
	if err != nil {
		m.t.Fatal(err)
	}

	// The ballast grows in steps, because the disk's users take space meanwhile, and a failed step is undone.
	size := int64(0)
	for step := int64(16 << 20); step >= 4096; {
		switch err := syscall.Fallocate(int(file.Fd()), 0, size, step); {
		case err == nil:
			size += step
		case errors.Is(err, syscall.ENOSPC):
			step /= 2
		case !errors.Is(err, syscall.EINTR):
			m.t.Fatal(err)
		}
	}

	spared := int64(m.random.IntN(2) * m.random.IntN(1<<20))
	err = file.Truncate(max(0, size-spared))
	if err = errors.Join(err, file.Close()); err != nil {
		m.t.Fatal(err)
	}

	return func() {
		if err := os.Remove(ballast); err != nil {
			m.t.Fatal(err)
		}
	}
}

// fillNode fills a node's disk up, and makes room again. The node may end, but must keep its SQL database.
func (m *tormentor) fillNode(n *node) {
	rebuilds := m.rebuildsOnFullDisk(n)
	d := m.between(2*time.Second, 12*time.Second)
	m.duringCampaign(func() {
		m.excuse(n)
		free := m.fillDisk(n.disk.store)
		m.pause(d)
		free()
		m.say("%s for %v; it ended: %t", n.name, d.Round(time.Millisecond), m.recovers(n))
		m.revive(n)
	})
	if m.rebuildsOnFullDisk(n) > rebuilds {
		m.t.Errorf("%s has deleted its SQL database on a full disk (C19)", n.name)
	}
}

// rebuildsOnFullDisk counts the rebuilds of a node's view whose reason is a full disk.
func (m *tormentor) rebuildsOnFullDisk(n *node) (count int) {
	m.mu.Lock()
	path := m.up[n.name].log
	m.mu.Unlock()

	log, err := os.ReadFile(path)
	if err != nil {
		m.t.Fatal(err)
	}
	for line := range strings.Lines(strings.ToLower(string(log))) {
		if strings.Contains(line, "rebuilding the view") && strings.Contains(line, syscall.ENOSPC.Error()) {
			count++
		}
	}
	return count
}

func (m *tormentor) fillLake() {
	d := m.between(2*time.Second, 20*time.Second)
	m.say("for %v", d.Round(time.Millisecond))
	m.duringCampaign(func() {
		free := m.fillDisk(m.lake.store)
		m.pause(d)
		free()
	})
}

// fillWorkers fills the disks of some workers, until the leader says that they wait.
func (m *tormentor) fillWorkers() {
	names := m.named("w")
	m.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+m.random.IntN(len(names))]
	m.say("%v", names)
	m.duringCampaign(func() {
		for _, name := range names {
			m.await(name+"'s first connection", func() error { // on a full disk, a new worker refuses to start
				_, err := m.client.Worker(m.ctx, name)
				return err
			})
			free := m.fillDisk(m.data(name))
			defer free()
		}
		for _, name := range names {
			m.await(name+" to wait for its disk", func() error {
				worker, err := m.client.Worker(m.ctx, name)
				return await.That(strings.Contains(worker.Idle, "the disk of worker "+name), err, worker)
			})
		}
	})
}
