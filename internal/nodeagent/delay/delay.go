// Package delay delays packets from a netfilter queue, as a replacement for sch_netem. An NFQUEUE
// rule with --queue-bypass feeds the queue. Packets therefore pass without delay when no process
// reads the queue, for example after this process is killed.
//
// Packets stay in the kernel and only their IDs are sent to user space. Their order is preserved.
package delay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// Config configures the delay of one queue.
type Config struct {
	// Queue is the --queue-num of the iptables NFQUEUE rule.
	Queue uint16
	// Delay is how long each packet is held, plus or minus Jitter.
	Delay, Jitter time.Duration
}

// MaxDelay is the longest supported delay. With a longer one, a fast connection overflows the
// queue.
const MaxDelay = 10 * time.Second

// maxPackets is the queue length. Further packets are dropped, as on a slow link.
const maxPackets = 1 << 16

// kernelQueue is the kernel side of a netfilter queue.
type kernelQueue interface {
	// packets blocks until packets arrive and returns their IDs in increasing order.
	packets() ([]uint32, error)
	// accept releases all packets with IDs up to and including last.
	accept(last uint32) error
}

type held struct {
	id  uint32
	due time.Time
}

// Run delays a queue's packets until ctx is done, then releases the remaining ones. It calls ready
// once the queue is bound.
func Run(ctx context.Context, c Config, ready func()) error {
	if c.Delay < 0 || c.Delay > MaxDelay || c.Jitter < 0 || c.Jitter > c.Delay {
		return fmt.Errorf("invalid delay %s with jitter %s: the delay must be at most %s, and the jitter must not exceed the delay", c.Delay, c.Jitter, MaxDelay)
	}
	q, err := open(c.Queue)
	if err != nil {
		return err
	}
	defer q.close()
	ready()
	return run(ctx, c, q)
}

// run delays the packets of an open queue. It starts a goroutine that receives packets; the caller
// must close q to stop that goroutine.
func run(ctx context.Context, c Config, q kernelQueue) error {
	ctx, stop := context.WithCancelCause(ctx)
	waiting := make(chan held, maxPackets)
	go func() { stop(receive(ctx, c, q, waiting)) }()
	last, err := release(ctx, q, waiting)
	if err != nil {
		return err
	}
	if last, waits := drain(waiting, last); waits {
		if err := q.accept(last); err != nil {
			return err
		}
	}
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

// receive reads packets from the queue and assigns each a release time. A packet is never released
// before the previous packet.
func receive(ctx context.Context, c Config, q kernelQueue, waiting chan<- held) error {
	var latest time.Time
	for {
		ids, err := q.packets()
		if err != nil {
			return err
		}
		now := time.Now()
		for _, id := range ids {
			if due := now.Add(c.Delay + jitter(c.Jitter)); due.After(latest) {
				latest = due
			}
			select {
			case waiting <- held{id, latest}:
			case <-ctx.Done():
				return nil
			}
		}
	}
}

func jitter(limit time.Duration) time.Duration {
	return rand.N(2*limit+1) - limit
}

// release lets packets through, in batches, once their delay has passed. When ctx is canceled, it
// returns the packet that it was still holding, if any.
func release(ctx context.Context, q kernelQueue, waiting <-chan held) (*held, error) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var next *held
	for {
		if next == nil {
			select {
			case p := <-waiting:
				next = &p
			case <-ctx.Done():
				return nil, nil
			}
		}
		timer.Reset(time.Until(next.due))
		select {
		case <-timer.C:
		case <-ctx.Done():
			return next, nil
		}
		last := next.id
		next = nil
		for now := time.Now(); next == nil && len(waiting) > 0; { // only this goroutine reads the channel
			if p := <-waiting; p.due.After(now) {
				next = &p
			} else {
				last = p.id
			}
		}
		if err := q.accept(last); err != nil {
			return nil, err
		}
	}
}

// drain empties the channel of waiting packets and returns the ID of the last packet, if any.
func drain(waiting <-chan held, next *held) (last uint32, waits bool) {
	if next != nil {
		last, waits = next.id, true
	}
	for len(waiting) > 0 {
		last, waits = (<-waiting).id, true
	}
	return last, waits
}
