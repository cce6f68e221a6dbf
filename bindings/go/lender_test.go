//go:build checkout

// These tests start real replicas of the command that IDGEN_TEST_PROGRAM names: scripts/test go.

package idgen

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const fleetToken = "a-token-for-the-tests"

// fleet is a store and its replicas.
type fleet struct {
	t         *testing.T
	folder    string
	store     string
	replicas  []*exec.Cmd
	addresses []string
}

// newFleet starts replicas on a new store. The options begin with & unless they are empty.
func newFleet(t *testing.T, replicas int, options, config string) *fleet {
	f := &fleet{t: t, folder: t.TempDir()}
	f.store = "sqlite:" + filepath.Join(f.folder, "store.db") + "?mode=rwc" + options
	writeFile(t, filepath.Join(f.folder, "key"), []byte(strings.Repeat("k", 32)))
	writeFile(t, filepath.Join(f.folder, "server.toml"), []byte(config))
	_, address, _ := strings.Cut(f.run("store", "setup", f.store), "=")
	f.store = strings.Trim(address, "'\n")
	for range replicas {
		f.start()
	}
	return f
}

func (f *fleet) command(arguments ...string) *exec.Cmd {
	program := os.Getenv("IDGEN_TEST_PROGRAM")
	if program == "" {
		f.t.Fatal("IDGEN_TEST_PROGRAM must name the command idgen")
	}
	command := exec.Command(program, arguments...)
	command.Dir = f.folder
	command.Env = []string{"IDGEN_STORE=" + f.store, "IDGEN_STATE=" + filepath.Join(f.folder, "state")}
	return command
}

func (f *fleet) run(arguments ...string) string {
	f.t.Helper()
	var complaints strings.Builder
	command := f.command(arguments...)
	command.Stderr = &complaints
	output, err := command.Output()
	if err != nil {
		f.t.Fatalf("idgen %v: %v: %s", arguments, err, &complaints)
	}
	return string(output)
}

func (f *fleet) start() {
	var log strings.Builder
	replica := f.command("serve", "--listen", "0", "--lend-key-file", "key", "--config", "server.toml")
	replica.Env = append(replica.Env, "IDGEN_TOKEN="+fleetToken)
	replica.Stderr = &log
	output := must(replica.StdoutPipe())
	if err := replica.Start(); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		_ = replica.Process.Kill()
		_ = replica.Wait()
		if f.t.Failed() {
			f.t.Log(log.String())
		}
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		f.t.Fatal("the replica has not started")
	}
	go func() { _, _ = io.Copy(io.Discard, output) }()
	f.replicas = append(f.replicas, replica)
	f.addresses = append(f.addresses, strings.TrimSpace(strings.TrimPrefix(line, "listening on ")))
}

func (f *fleet) options(more ...Option) []Option {
	return append([]Option{WithStore(strings.Join(f.addresses, ",")), WithToken(fleetToken), quiet}, more...)
}

func openIn[T Integer](f *fleet, namespace string, options ...Option) *Generator[T] {
	f.t.Helper()
	ids, err := OpenAs[T](background, namespace, f.options(options...)...)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = ids.Close() })
	return ids
}

func TestRealBorrowersGetUniqueIDs(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2, "", "")
	first := openIn[ID](f, "snowflake", WithHolder("web-7:4711"))
	checkUnique(t, 2000, first, openIn[ID](f, "snowflake"), openIn[ID](f, "snowflake"))

	id := must(first.Generate(background))
	equal(t, time.Since(id.Time()).Abs() < time.Minute, true)
	equal(t, id.Node(), first.Health().Node)
	equal(t, strings.Contains(f.run("node", "list"), "web-7"), true)
	equal(t, first.Close(), nil)
}

func TestTheCommandReadsIDsAsThePackageDoes(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, "", "")
	const millis = "2006-01-02T15:04:05.000"
	inspected := func(scheme string, id fmt.Stringer, made time.Time) {
		text := f.run("inspect", "--scheme", scheme, id.String())
		if !strings.Contains(text, strings.TrimSuffix(made.Format(millis), ".000")) {
			t.Errorf("the time %v is not in %s", made, text)
		}
	}
	for scheme, layout := range layouts {
		ids := openIn[AnyID](f, scheme, WithLayout(layout))
		id := must(ids.Generate(background))
		inspected(scheme, id, ids.Time(id))
	}
	uuid := NewUUIDv7()
	made, _ := uuid.Time()
	inspected("uuid-v7", uuid, made)
	inspected("ulid", ULID(uuid), made)
}

func TestIDsGoOnWhileOneReplicaIsLeft(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, "&window=2s", "")
	generators := []*Generator[ID]{openIn[ID](f, "snowflake"), openIn[ID](f, "snowflake"), openIn[ID](f, "snowflake")}
	equal(t, f.replicas[0].Process.Kill(), nil)
	equal(t, f.replicas[1].Process.Kill(), nil)
	// These ids lie beyond every window that the killed replicas can have granted.
	end := time.Now().Add(3 * time.Second)
	for _, ids := range generators {
		eventually(t, func() bool { return must(ids.Generate(background)).Time().After(end) })
	}

	equal(t, f.replicas[2].Process.Kill(), nil)
	eventually(t, func() bool { return generators[0].Health().Left == 0 })
	ctx, cancel := context.WithTimeout(background, 10*time.Millisecond)
	defer cancel()
	_, err := generators[0].Generate(ctx)
	wraps(t, err, ErrUnavailable)
	wraps(t, generators[0].Close(), ErrUnavailable)
}

func TestARestoredBorrowerGetsAnotherNodeID(t *testing.T) {
	ids := openIn[ID](newFleet(t, 1, "", ""), "snowflake")
	before := must(ids.Generate(background))
	AfterRestore()
	after := must(ids.Generate(background))
	equal(t, after > before && after.Node() != before.Node(), true)
}

func TestRealRefusalsFailOpen(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2, "", "[tokens.reader]\nsecret = \"a-token-without-lease\"\nnamespaces = [\"*\"]\n")
	for _, wrong := range [][2]string{
		{"snowflake", "a-wrong-token"},
		{"snowflake", "a-token-without-lease"},
		{"no/such namespace?", fleetToken},
		{"uuid-v4", fleetToken},
		{"nano128", fleetToken},
		{"twitter", fleetToken},
		{"mastodon", fleetToken},
		{"baidu", fleetToken},
	} {
		_, err := Open(background, wrong[0], f.options(WithToken(wrong[1]))...)
		wraps(t, err, ErrRefused)
		equal(t, errors.Is(err, ErrUnavailable), false) // the call has not waited
	}
}
