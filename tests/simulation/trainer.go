package simulation

import (
	"crypto/sha256"
	"fmt"

	"hone/coordinator/state"
	"hone/loop"
)

// trainer simulates a training job: for each dataset version of a campaign, it posts a model version's outcomes and
// seals it.
type trainer struct {
	campaign *loop.Campaign
	trained  int // the latest dataset version trained on
}

// train trains on the latest dataset version if it is new. It sends one to three posts at once, and seals the model
// version when all are acknowledged.
func (t *trainer) train(c *client) {
	n := c.w.randomLiveNode()
	if n == nil || c.pending > 0 {
		return
	}

	latest, ok := n.state.Dataset(t.campaign.Name, 0)
	if !ok || latest.Version <= t.trained {
		return
	}

	t.trained = latest.Version
	line := t.campaign.LearnFrom[0].ModelLine
	posts := 1 + c.w.random.IntN(3)
	accepted := uint64(0)
	unacknowledged := posts
	for i := range posts {
		p := &post{
			rows: 1 + c.w.random.IntN(3),
			post: loop.Post{
				Space:     "lab",
				ModelLine: line,
				Version:   versionOf(latest.Version),
				Key:       fmt.Sprint("key-", i),
				Body:      sha256.Sum256(fmt.Append(nil, "body of ", line, latest.Version, i)),
			},
		}
		c.w.ledger.recordPost(p)
		c.post(p, func(result state.PostResult) {
			c.w.ledger.checkPostResponse(p, result)
			if c.w.injectFault(c.w.rates.duplicate) {
				other := *p // the same key for another body
				other.post.Body[0]++
				c.post(&other, func(result state.PostResult) { c.w.ledger.checkKeyConflict(&other, result) })
			}

			accepted += uint64(p.rows)
			unacknowledged--
			if unacknowledged > 0 {
				return
			}

			c.command("a sealing", state.Command{SealModel: &state.SealModel{
				Line:    line,
				Version: versionOf(latest.Version),
				Rows:    accepted,
			}}, func(e state.Event) {
				if _, ok := e.(state.ModelSealed); !ok {
					violation("I1: %d rows were acknowledged of %s of %s, but a sealing with them is answered %+v",
						accepted, versionOf(latest.Version), line, e)
				}
			})
		})
	}
}

// post is one post of outcomes.
type post struct {
	post  loop.Post
	rows  int
	reply func(response, error)
}

// id identifies the post in its rows.
func (p *post) id() string {
	return fmt.Sprintf("%s %s %s %x", p.post.ModelLine, p.post.Version, p.post.Key, p.post.Body[:4])
}

// post sends a post to a node, which queues it. The first post in the queue schedules the ingestion of all.
func (c *client) post(p *post, done func(state.PostResult)) {
	c.request("a post", func(n *node, reply func(response, error)) {
		received := *p
		received.reply = reply
		n.posts = append(n.posts, &received)
		if len(n.posts) == 1 {
			c.w.after(c.w.between(0, 2*maxStepDelay), &n.actor, "takes posts in", n.ingest)
		}
	}, func(a response) { done(a.(state.PostResult)) })
}

// ingest writes the queued posts as one part, commits a reference to it, and responds (C17).
func (n *node) ingest() {
	posts := n.posts
	n.posts = nil
	if len(posts) == 0 {
		return
	}

	command := &state.Append{}
	var part content
	for _, p := range posts {
		command.Posts = append(command.Posts, state.Posted{
			Post:     p.post,
			FirstRow: uint32(len(part.posts)),
			Rows:     uint32(p.rows),
		})
		for range p.rows {
			part.posts = append(part.posts, p.id())
		}
	}

	unknown := func() {
		for _, p := range posts {
			p.reply(nil, errUnknown)
		}
	}
	n.put("parts", part, int64(len(part.posts)), func(o loop.Object, err error) {
		if err != nil {
			unknown()
			return
		}

		command.Part = o
		n.propose(state.Command{Append: command}, func(e state.Event, err error) {
			appended, ok := e.(state.Appended)
			if err != nil || !ok {
				unknown() // rejected because its epoch has closed; the client retries
				return
			}
			for i, p := range posts {
				p.reply(appended.Posts[i], nil)
			}
		})
	})
}
