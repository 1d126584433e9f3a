//go:build matrix

package deploy

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// TestMatrixImage builds the image for this machine, and settles a reservation with nothing but the image's files.
// Buildah runs it in a chroot, which needs no container engine.
func TestMatrixImage(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test runs the image in a chroot and needs root: sudo make test-image")
	}
	stack, storage := stacktest.Shared(t), t.TempDir()
	tool := stacktest.Tool(t, "/usr/bin/buildah", "buildah")
	stacktest.Tool(t, "/usr/sbin/update-ca-certificates", "ca-certificates")
	command := func(args ...string) *exec.Cmd {
		own := []string{"--root", filepath.Join(storage, "root"), "--runroot", filepath.Join(storage, "run"), "--storage-driver", "vfs"}
		return exec.CommandContext(t.Context(), tool, append(own, args...)...)
	}
	buildah := func(args ...string) string {
		t.Helper()
		return output(t, command(args...))
	}
	archive := output(t, exec.CommandContext(t.Context(), "./image.sh"))
	container := buildah("from", "--quiet", "oci-archive:"+filepath.Join("..", archive))

	var files []string
	if err := fs.WalkDir(os.DirFS(buildah("mount", container)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files = append(files, name)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"etc/group", "etc/passwd", "etc/ssl/certs/ca-certificates.crt", "usr/bin/reconciler", "usr/share/doc/reconciler/licenses.txt"}, files); diff != "" {
		t.Errorf("the image's files (-want +got):\n%s", diff)
	}
	var image struct {
		OCIv1 struct {
			Config struct {
				User            string
				Entrypoint, Cmd []string
			}
		}
	}
	if err := json.Unmarshal([]byte(buildah("inspect", container)), &image); err != nil { //nolint:musttag // another program's JSON, whose names match without tags
		t.Fatal(err)
	}
	start := image.OCIv1.Config
	if start.User != "65532:65532" || !slices.Equal(start.Cmd, []string{"run"}) {
		t.Errorf("the image starts %+v", start)
	}

	database, scope := stacktest.EmptyDatabase(t, stack), stacktest.Scope(t)
	topic, group := stacktest.Topic(t, stack, 2)
	run := []string{"run", "--isolation", "chroot", "--env", "TZ=Asia/Shanghai"}
	for _, setting := range []string{
		"MODE=act", "REDIS_ADDRS=" + stack.Redis().Addr(), "POSTGRES_URL=" + database, "ROCKETMQ_NAME_SERVERS=" + stack.NameServer().Addr(),
		"ROCKETMQ_TOPIC=" + topic, "ROCKETMQ_CONSUMER_GROUP=" + group, "REDIS_COMMAND_TIMEOUT=1m", "REDIS_DIAL_TIMEOUT=1m",
		"POSTGRES_CONNECT_TIMEOUT=1m", "POSTGRES_STATEMENT_TIMEOUT=1m", "ROCKETMQ_DIAL_TIMEOUT=1m", "ROCKETMQ_REQUEST_TIMEOUT=1m", "ROCKETMQ_SEND_TIMEOUT=1m",
	} {
		run = append(run, "--env", "RECONCILER_"+setting)
	}
	run = slices.Concat(run, []string{container, "--"}, start.Entrypoint)
	reconciler := func(line string) string {
		t.Helper()
		return buildah(slices.Concat(run, strings.Fields(line))...)
	}
	reconciler("migrate up --with-reference")
	reconciler("sale create --activity " + scope.ActivityID + " --sku " + scope.SKUID + " --version 1 --total 10 --starts now --ends +1h")
	scope.Version, scope.Bucket = 1, 0
	id := orderBehindRedis(t, database, scope)
	reconciler("run --once")
	if shown := reconciler("show reservation " + id + " --output json"); !strings.Contains(shown, `"status": "ORDER_CREATED"`) {
		t.Errorf("the reservation was not settled to its order: %s", shown)
	}
	jobs, err := command(append(run, "job", "list")...).CombinedOutput() // the next runs go to standard error
	if err != nil || !strings.Contains(string(jobs), "T11:30:00+08:00") {
		t.Errorf("the image knows no time zones: %v\n%s", err, jobs)
	}
}

// orderBehindRedis makes an expired reservation whose order Redis has not heard of.
func orderBehindRedis(t *testing.T, database string, scope reservation.Scope) (id string) {
	t.Helper()
	client := redis.NewUniversalClient(lua.ClientOptions(&redis.UniversalOptions{Addrs: []string{stacktest.Shared(t).Redis().Addr()}, ReadTimeout: stacktest.Patience}))
	defer client.Close()
	id = reservation.NewID([]byte("secret"), scope.ActivityID, scope.SKUID, "ann", "q-1")
	batch := saletest.Scripts(t, client).Batch()
	reserved := batch.Reserve(scope, lua.ReserveArgs{RequestID: "q-1", ReservationID: id, UserID: "ann", TTLMS: 1, SchemaVersion: 1, MessageID: reservation.MessageID(id)})
	if err := batch.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if reply, err := reserved.Get(); err != nil || reply.Code != lua.ReserveAccepted {
		t.Fatalf("reserve: %+v, %v", reply, err)
	}
	db, err := pgx.Connect(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	if _, err := db.Exec(t.Context(), `
		WITH sold AS (UPDATE shop.stock SET sold = sold + 1)
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		VALUES ('o-1', $1, 'q-1', $2, $3, 1, 0, 'ann')`, id, scope.ActivityID, scope.SKUID); err != nil {
		t.Fatal(err)
	}
	return id
}
