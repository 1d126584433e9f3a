package devstack

import (
	"context"
	"fmt"
	"path/filepath"
)

// EnsureProgram installs the Debian package if its program, such as /usr/sbin/nginx, is missing. It starts no service.
func (in *Installer) EnsureProgram(ctx context.Context, path, pkg string) error {
	return in.locked(ctx, func() error {
		if exists(path) {
			return nil
		}
		if err := in.aptInstall(ctx, []string{pkg}); err != nil {
			return fmt.Errorf("install %s: %w (to do it by hand: sudo apt-get install %[1]s)", pkg, err)
		}
		return in.keepFromBoot(ctx, []string{pkg})
	})
}

// Kubernetes has the paths of the programs that installing a chart takes.
type Kubernetes struct{ Etcd, APIServer, Helm string }

// EnsureKubernetes fetches an API server, its store and Helm from conda-forge.
func (in *Installer) EnsureKubernetes(ctx context.Context) (Kubernetes, error) {
	etcd := newCondaPackage(in.cache, "etcd", "3.4")
	server := newCondaPackage(in.cache, "kubernetes-server", "1.34")
	helm := newCondaPackage(in.cache, "kubernetes-helm", "4.2")
	err := in.locked(ctx, func() error {
		for _, c := range []condaPackage{etcd, server, helm} {
			if err := in.ensureConda(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
	return Kubernetes{filepath.Join(etcd.bin(), "etcd"), filepath.Join(server.bin(), "kube-apiserver"), filepath.Join(helm.bin(), "helm")}, err
}
