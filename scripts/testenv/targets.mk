##@ Test environments
# A recipe names the Debian packages that it needs in a line that begins with $(INSTALL). That line must not be
# continued, because make needs reads it. These are the sets that several recipes share, or that are too long for it.
INSTALL           := scripts/testenv/debian-install
PYTHON_LIBRARIES  := /usr/lib/python3/dist-packages
PYTHON_DRIVER     := $(PYTHON_LIBRARIES)/grpc=python3-grpcio $(PYTHON_LIBRARIES)/google/protobuf=python3-protobuf openssl=openssl
CINDER            := $(PYTHON_DRIVER) $(PYTHON_LIBRARIES)/cinder=python3-cinder qemu-img=qemu-utils
CINDER_DATABASE   := $(CINDER) /usr/sbin/mariadbd=mariadb-server-core mariadb=mariadb-client-core \
                     $(PYTHON_LIBRARIES)/pymysql=python3-pymysql sqlite3=sqlite3 pgrep=procps
LIBRBD            := /usr/include/rbd/librbd.h=librbd-dev /usr/include/rados/librados.h=librados-dev
CEPH_CLUSTER      := $(LIBRBD) $(CINDER) ceph-mon=ceph-mon ceph-mgr=ceph-mgr ceph-osd=ceph-osd rbd-mirror=rbd-mirror \
                     rbd=ceph-common iptables=iptables
CLOUD             := qemu-img=qemu-utils \
                     $(foreach name,keystone glance placement nova pymysql,$(PYTHON_LIBRARIES)/$(name)=python3-$(name)) curl=curl \
                     /usr/sbin/nginx=nginx-light /usr/sbin/mariadbd=mariadb-server-core /usr/lib/rabbitmq/bin=rabbitmq-server
BARBICAN          := $(PYTHON_LIBRARIES)/barbican=python3-barbican openstack=python3-openstackclient \
                     /usr/share/doc/qemu-block-extra=qemu-block-extra openssl=openssl
WHEEL             := $(foreach name,setuptools wheel,$(PYTHON_LIBRARIES)/$(name)=python3-$(name))
OPENSTACK_CLIENTS := cinder=python3-cinderclient openstack=python3-openstackclient /usr/sbin/nginx=nginx-light
KEYSTONE_USERS    := $(OPENSTACK_CLIENTS) keystone-manage=python3-keystone curl=curl openssl=openssl /usr/sbin/haproxy=haproxy \
                     ansible=ansible-core jq=jq $(foreach name,cinder nova,$(PYTHON_LIBRARIES)/$(name)=python3-$(name))
BACKUP_STORES     := $(LIBRBD) $(foreach name,swift boto3,$(PYTHON_LIBRARIES)/$(name)=python3-$(name)) ceph-mon=ceph-mon \
                     ceph-mgr=ceph-mgr ceph-osd=ceph-osd rbd=ceph-common radosgw=radosgw curl=curl $(CINDER) \
                     /usr/share/doc/qemu-block-extra=qemu-block-extra $(BARBICAN) keystone-manage=python3-keystone
FENCED_HOSTS      := $(CLOUD) /usr/sbin/fence_ipmilan=fence-agents ipmitool=ipmitool jq=jq \
                     /usr/lib/python3/dist-packages/pyghmi=python3-pyghmi /usr/sbin/libvirtd=libvirt-daemon \
                     virt-qemu-run=libvirt-daemon-driver-qemu virsh=libvirt-clients qemu-system-x86_64=qemu-system-x86 \
                     /usr/share/doc/busybox-static=busybox-static cpio=cpio /usr/share/doc/linux-image-amd64=linux-image-amd64 \
                     systemd-nspawn=systemd-container /lib/systemd/systemd=systemd
CONTAINERS        := $(CEPH_CLUSTER) buildah=buildah mmdebstrap=mmdebstrap jq=jq socat=socat $(PYTHON_LIBRARIES)/pip=python3-pip
SYSTEMD_HOST      := $(CINDER) sudo=sudo systemd-nspawn=systemd-container dbus-daemon=dbus /usr/share/doc/systemd-sysv=systemd-sysv
DEPLOYED_HOSTS    := $(SYSTEMD_HOST) $(CONTAINERS) ansible-playbook=ansible-core $(PYTHON_LIBRARIES)/apt=python3-apt ip=iproute2 \
                     jq=jq openssl=openssl pgrep=procps $(WHEEL)

#: Commit that disaster upgrades to this source and back; empty: the newest release
PREVIOUS ?=
RELEASE := $(shell awk '!/^\#/ && NF { last = $$1 } END { print last }' scripts/test/core/compat/releases.txt)

# The gate calls this once for all its steps. The inner make only prints the recipes.
.PHONY: needs
needs: ## Install the Debian packages of some targets, as in make needs OF='ui ceph'
	pairs=$$(make -n $(OF) | sed -n 's|^$(INSTALL) ||p' | tr ' ' '\n' | sort -u); $(INSTALL) $$pairs

# Programs that are built with this machine's librbd also load with the newer one of a root.
.PHONY: ceph-programs
ceph-programs: build
	$(INSTALL) $(CEPH_CLUSTER)
	CGO_ENABLED=1 go build -tags=ceph,pacific -o bin/ ./cmd/lockstep-driver-rbd
	CGO_ENABLED=1 go test -c -vet=off -tags=ceph,pacific -o bin/rbd.test ./driverhost/rbd
	go build -o bin/ceph-lab ./scripts/testenv/ceph

.PHONY: previous-program
previous-program:
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),$(RELEASE))' | tar -x -C "$$source"; \
		cd "$$source"; $(subst version=,version=previous-,$(GOBUILD)) -o $(CURDIR)/bin/lockstep-previous ./cmd/lockstep

.PHONY: previous-ceph-programs
previous-ceph-programs:
	source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
		git archive '$(or $(PREVIOUS),$(RELEASE))' | tar -x -C "$$source"; cd "$$source"; \
		go build -o $(CURDIR)/bin/lockstep-previous ./cmd/lockstep; \
		CGO_ENABLED=1 go build -tags=ceph,pacific -o $(CURDIR)/bin/lockstep-driver-rbd-previous ./cmd/lockstep-driver-rbd
