// Borrower prints borrowed ids, one a line, for the tests of a fleet under faults.
//
// It borrows from IDGEN_STORE with IDGEN_TOKEN. It prints "error: …" on standard error for each call
// that fails. It releases its node id and ends on SIGTERM, or when standard input closes.
//
// A line on standard input is a command: "shift 2s" moves its wall clock, and "restore" signals a
// restore.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"idgen.invalid/idgen"
	"idgen.invalid/idgen/internal/clock"
)

var (
	namespace   = flag.String("namespace", "snowflake", "the namespace, of any 64-bit layout")
	batch       = flag.Int("batch", 10, "ids between two pauses")
	pause       = flag.Duration("pause", time.Millisecond, "the pause after each batch")
	count       = flag.Int("count", 0, "end after this many ids; 0 means never")
	wait        = flag.Duration("wait", 10*time.Second, "how long a call may wait")
	wallOffset  = flag.Duration("wall-offset", 0, "how far the wall clock is ahead")
	ignoreUntil = flag.Bool("ignore-until", false, "sabotage: go on after the end of the last window")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	clock.Shift(*wallOffset)
	ctx, end := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer end()
	go obey(end)

	var options []idgen.Option
	if *ignoreUntil {
		options = append(options, idgen.WithHTTPClient(&http.Client{Transport: &endlessWindows{}}))
	}
	ids, err := idgen.OpenAs[idgen.AnyID](ctx, *namespace, options...)
	if errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() {
		if err := ids.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "warning:", err)
		}
	}()
	return printIDs(ctx, ids)
}

func printIDs(ctx context.Context, ids *idgen.Generator[idgen.AnyID]) error {
	for printed := 0; ctx.Err() == nil; time.Sleep(*pause) {
		for range *batch {
			call, cancel := context.WithTimeout(ctx, *wait)
			id, err := ids.Generate(call)
			cancel()
			if err != nil {
				if ctx.Err() == nil {
					fmt.Fprintln(os.Stderr, "error:", err)
					time.Sleep(100 * time.Millisecond)
				}
				break
			}
			// Each id is one write, so that a killed process leaves no half line.
			if _, err := fmt.Println(id); err != nil {
				return err
			}
			if printed++; printed == *count {
				return nil
			}
		}
	}
	return nil
}

// obey runs the commands on standard input, and ends the program after the last.
func obey(end func()) {
	defer end()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, argument, _ := strings.Cut(lines.Text(), " ")
		by, err := time.ParseDuration(argument)
		switch {
		case command == "restore":
			idgen.AfterRestore()
		case command == "shift" && err == nil:
			clock.Shift(by)
		default:
			fmt.Fprintf(os.Stderr, "error: %q is not a command\n", lines.Text())
		}
	}
}
