package ingest

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
)

// Length limits of request parameters, in bytes.
const (
	maxName = 200
	maxKey  = 255
)

// reservedKeyPrefix starts the keys that ingest assigns. Clients may not use it.
const reservedKeyPrefix = "hone:"

// readPost parses the query parameters and headers shared by all rows of a post. known lists the route's parameters.
func readPost(c huma.Context, known ...string) (*loop.Post, *api.Problem) {
	errs := &validationErrors{limit: 20}
	query := c.Query
	post := &loop.Post{
		Space:   query("space"),
		Task:    query("task"),
		EvalSet: query("eval_set"),
		Run:     query("run"),
		Key:     c.Header("Idempotency-Key"),
	}
	checkCommonParameters(post, errs, "query.run")

	line, version, ok := strings.Cut(query("model"), "@")
	if !ok || !sample.ValidName(line) || !validVersion(version) {
		errs.add("query.model", query("model"), "%s is not a model version (LINE@VERSION, as in detector@7)",
			quote(query("model")))
	}
	post.ModelLine = line
	post.Version = version

	if post.Task != "" && !sample.ValidName(post.Task) {
		errs.add("query.task", post.Task, "%s is not a task's name", quote(post.Task))
	}

	if post.EvalSet != "" {
		name, version, versioned := strings.Cut(post.EvalSet, "@")
		if !sample.ValidName(name) || (versioned && !validVersion(version)) {
			errs.add("query.eval_set", post.EvalSet, "%s is not an eval set (NAME or NAME@VERSION)",
				quote(post.EvalSet))
		}
	}

	if observer := query("observed_by"); len(observer) > maxName || !printable(observer) {
		errs.add("query.observed_by", observer, "an observer is named by at most %d bytes of printable text", maxName)
	}

	if job := c.Header(jobHeader); len(job) > maxName || !printable(job) {
		errs.add("header."+jobHeader, job, "a job is named by at most %d bytes of printable text", maxName)
	}

	rejectUnknownParameters(c, errs, known...)
	if p := errs.problem(); p != nil {
		return nil, p
	}
	return post, nil
}

// checkCommonParameters validates the parameters common to all kinds of post: space, run or source, and key. post.Run
// holds the source of observations, so runLocation names the parameter for errors: query.run or query.source.
func checkCommonParameters(post *loop.Post, errs *validationErrors, runLocation string) {
	if !sample.ValidName(post.Space) {
		errs.add("query.space", post.Space, "%s is not a space's name", quote(post.Space))
	}
	if len(post.Run) > maxName || !printable(post.Run) {
		errs.add(runLocation, post.Run, "a %s is named by at most %d bytes of printable text",
			strings.TrimPrefix(runLocation, "query."), maxName)
	}

	switch {
	case len(post.Key) > maxKey || !printable(post.Key):
		errs.add("header.Idempotency-Key", post.Key, "a key has at most %d bytes of printable text", maxKey)
	case strings.HasPrefix(post.Key, reservedKeyPrefix):
		errs.add("header.Idempotency-Key", post.Key, "keys that start with %q are reserved for the server",
			reservedKeyPrefix)
	}
}

// rejectUnknownParameters rejects query parameters that the route does not define.
func rejectUnknownParameters(c huma.Context, errs *validationErrors, known ...string) {
	u := c.URL()
	for name := range u.Query() {
		if !slices.Contains(known, name) {
			errs.add("query."+shortName(name), nil, "there is no such parameter%s", suggest(name, known))
		}
	}
}

// validVersion reports whether s is a valid version. Unlike a name, a version may start with a digit, so it is checked
// behind a letter. That letter takes one of a name's 63 bytes.
func validVersion(s string) bool { return sample.ValidName("v"+s) && s != "" && len(s) < 63 }

// printable reports whether s is UTF-8 without ASCII control characters.
func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return r < 0x20 || r == 0x7f })
}

// assignKey assigns an idempotency key to a post that has none (C22). If the post names a run, the key is derived from
// the body, so that an identical post of that run is a duplicate. Otherwise, and for observations, the key is random,
// and only ingest's own retries repeat it. assignKey reports whether the key is random.
func assignKey(p *loop.Post, isObservations bool) (random bool) {
	if p.Key != "" {
		return false
	}

	if p.Run != "" && !isObservations {
		// Each field is prefixed with its length, so that different fields cannot give the same input.
		h := sha256.New()
		for _, s := range []string{p.Task, p.EvalSet, string(p.Body[:])} {
			h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
			h.Write([]byte(s))
		}
		p.Key = reservedKeyPrefix + "body:" + hex.EncodeToString(h.Sum(nil))
		return false
	}

	var b [16]byte
	rand.Read(b[:]) // never fails
	p.Key = reservedKeyPrefix + "post:" + hex.EncodeToString(b[:])
	return true
}
