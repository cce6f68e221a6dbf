package idgen

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// grant is a lender's answer.
type grant struct {
	nonce   string
	ticket  string
	layout  Layout
	now     time.Duration // the store's time since 1970
	again   time.Duration
	windows []window
}

// window allows the ticks from `from` up to, but not including, `until`.
type window struct{ node, from, until uint64 }

// UnmarshalJSON accepts an answer only if all of its ids would be valid.
func (g *grant) UnmarshalJSON(data []byte) error {
	var answer struct {
		Nonce  string
		Ticket string
		Layout struct {
			Bits         int
			Epoch        string `json:"epoch_unix_nanos"`
			Tick         int64  `json:"tick_nanos"`
			TickMask     string `json:"tick_mask"`
			NodeMask     string `json:"node_mask"`
			SequenceMask string `json:"sequence_mask"`
			Constant     string
		}
		Now     string
		Again   *uint32 `json:"again_ms"`
		Windows []struct{ Node, From, Until string }
	}
	if err := json.Unmarshal(data, &answer); err != nil {
		return err
	}
	if answer.Nonce == "" || answer.Ticket == "" || answer.Again == nil || answer.Windows == nil {
		return errors.New("it lacks the nonce, the ticket, again_ms or the windows")
	}
	g.nonce = answer.Nonce
	g.ticket = answer.Ticket
	if answer.Layout.Bits > 64 {
		return errWideLayout
	}

	var numbers numberParser
	g.now = time.Duration(numbers.signed(answer.Now))
	g.again = time.Duration(*answer.Again) * time.Millisecond
	g.layout = Layout{
		Epoch:        time.Unix(0, numbers.signed(answer.Layout.Epoch)).UTC(),
		Tick:         time.Duration(answer.Layout.Tick),
		TickMask:     numbers.unsigned(answer.Layout.TickMask, 16),
		NodeMask:     numbers.unsigned(answer.Layout.NodeMask, 16),
		SequenceMask: numbers.unsigned(answer.Layout.SequenceMask, 16),
		Constant:     numbers.unsigned(answer.Layout.Constant, 16),
	}
	for _, w := range answer.Windows {
		g.windows = append(g.windows, window{
			node:  numbers.unsigned(w.Node, 10),
			from:  numbers.unsigned(w.From, 10),
			until: numbers.unsigned(w.Until, 10),
		})
	}
	if numbers.err != nil {
		return numbers.err
	}
	return g.check()
}

// errWideLayout is the fault of an answer that is valid, but of no use to this package.
var errWideLayout = errors.New("the namespace has ids of more than 64 bits")

func (g *grant) check() error {
	if !g.layout.isValid() {
		return fmt.Errorf("its layout is invalid: %v", g.layout)
	}
	var end uint64
	for _, w := range g.windows {
		isInOrder := end <= w.from && w.from <= w.until
		fits := w.node <= greatest(g.layout.NodeMask) && max(w.until, 1)-1 <= greatest(g.layout.TickMask)
		if !isInOrder || !fits {
			return fmt.Errorf("the window %+v is out of order, or does not fit the layout", w)
		}
		end = w.until
	}
	return nil
}

// numberParser keeps the errors of the numbers that it has read.
type numberParser struct{ err error }

func (p *numberParser) signed(text string) int64 {
	number, err := strconv.ParseInt(text, 10, 64)
	p.err = errors.Join(p.err, err)
	return number
}

func (p *numberParser) unsigned(text string, base int) uint64 {
	number, err := strconv.ParseUint(text, base, 64)
	p.err = errors.Join(p.err, err)
	return number
}
