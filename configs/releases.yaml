# Where upstream publishes programs, for "--source release". Something must
# vouch for every file: its sha256, pinned here by "VERSION/ARCH" or
# "VERSION/ARCH/NAME", or upstream's checksum file with an OpenPGP signature,
# either "clearsigned" or by a detached one at the URL given. "keys" is a file of
# configs/keys, "fingerprints" are the primary keys that count. Programs that are
# published in a container image only have an "image", pinned by its tag. What nothing
# vouches for is compiled; if it is "required", the build is refused. "version" is
# the newest release that others pin, where the graph's version is newer.
#
# To add a version, take its sha256 from projects that pin the same files and
# review each change, not from the server the file comes from:
# - kubernetes: kops, pkg/assets/assetdata/k8s-MINOR.yaml; kubespray has those of
#   kubelet, kubeadm and kubectl too, which must agree.
# - etcd, crictl, Kata Containers: kubespray, roles/kubespray_defaults/vars/main/checksums.yml;
#   what has left it is in its history.
# - CoreDNS: tianon/dockerfiles, coredns/Dockerfile and its history.
# - CNI plugins: both, and minikube's cni-plugins-latest.hash; all must agree.
# - container images, containerd, and etcd v3.7, which kubespray lacks: any two repositories of
#   unrelated owners that pin the same tag or file by the same sum.
releases:
- name: kubernetes
  required: true # compiling it takes longer than all the rest
  url: https://dl.k8s.io/release/{version}/bin/linux/{arch}/{name}
  sha256:
    v1.37.3/amd64/kube-apiserver: 2c834e8bdf2c75ecdf8688634da436eddd972a8222358189171f927ed3356fd9
    v1.37.3/amd64/kube-controller-manager: 8d42590658ec7bb39636429238207df0c6e2afeb034a49d70d068cc5d59fe507
    v1.37.3/amd64/kube-scheduler: 8f6b624aa497fb86a9bd5b73a5bba3a14f8554b5cbd606cca1433edbd7a07b25
    v1.37.3/amd64/kube-proxy: d7b43ad09a18b5e32c92b804a33a3775d865bda1f09a8a2a56aee47844fcc1c7
    v1.37.3/amd64/kubelet: 2e70bce3577027e4c841a960cf357f6225995deb7e00a3b1a411723a820f36ae
    v1.37.3/amd64/kubeadm: 7c3088f320de24b5bbf14998b2e4c6f04bf723e6346d923c843a671c3eae8e44
    v1.37.3/amd64/kubectl: 9a1b55af2795b25dd288dbef62387db9b5530087ab918d28c6ad067f2e3cb07c
    v1.37.3/arm64/kube-apiserver: b7930e7ef9786181a296bf198315b48615d26b1fab04a416fb2bbbae5f293fcb
    v1.37.3/arm64/kube-controller-manager: cd0c555ef02a54db6ae505a70b8771eb96c2603eef180558ae29bd78411fd3ea
    v1.37.3/arm64/kube-scheduler: 335c0ae4ac7a25ecf48f2b41e89ab36541b74fe32f61d1415189101f019ae55e
    v1.37.3/arm64/kube-proxy: 6b711438eb11fe10c797a748254d487da0e809304bfceb5616e219014e2d00b5
    v1.37.3/arm64/kubelet: 6cee0b602c761034f9327b448bef5ce9e1312d3960b8c9c95bf049d58a14f016
    v1.37.3/arm64/kubeadm: 84c049c6cdb31ad66b4cecd4fbbd3a1ec188b866150341b6ad18da563b1db6da
    v1.37.3/arm64/kubectl: da160b41491cc5c5e575d78bb665810fb900f70fad666d834094b24ec56d304f
    v1.36.3/amd64/kube-apiserver: 1f217d397234a6d065da663c6e086fdb02c0f0de97a0758ff3e6f3956f4ef8ab
    v1.36.3/amd64/kube-controller-manager: 7edfe976d5a06c7a702d653e914095f4a732a04bb2139115b6a6eba6a9b781c7
    v1.36.3/amd64/kube-scheduler: b8955d4518c902110b50a825364339b1fb673822518ce0ba081a69ed634f8eee
    v1.36.3/amd64/kube-proxy: f1b5eb4462df9d98751264c6256628d90fdc72ba8e9a8025d1f75674f078f254
    v1.36.3/amd64/kubelet: 46707a53209f826ad0f0d62371ac69cd00e78fd9a8176cf5f6f87f18f7f8b718
    v1.36.3/amd64/kubeadm: bba1733c701bf70ec74ba1cc3fd5745404c1134a8a4b0a5f8560cc9832023421
    v1.36.3/amd64/kubectl: ebbd080e7c2e275093b55915722043257eb24004363e20acb3c4d71919f88336
    v1.36.3/arm64/kube-apiserver: 16001b9d35d23634c361a1e2b7b0fc7abe186984af697ef7a869c8c8cded78b7
    v1.36.3/arm64/kube-controller-manager: 27868a5c822824945b93f2d8a724a5dcd99affc68b47230ae766bff8795bbb84
    v1.36.3/arm64/kube-scheduler: ca1c7cd0033942bf9ef7eac80e18375d91f6f29487244c3e685f11163b01a88d
    v1.36.3/arm64/kube-proxy: 5db204a2f79b26f676137052b45e391f6f8c93b85c85ef0a1f5d72647e3c7834
    v1.36.3/arm64/kubelet: 57205a5daf5883873d87b4914e1e00bdd7707acd075714788cfb0fc1f60bc414
    v1.36.3/arm64/kubeadm: 276cfbdc43b10fef663288cc1ed76abf77b1b7f700e9f1c053cb5dc3115484de
    v1.36.3/arm64/kubectl: 3d86f24401c41ae5a46ac50eef8865fe891d3647d324a0836f6c63757a126e62
    v1.35.4/amd64/kube-apiserver: d5fff07e41f6826963254685667cfb3ec354dd676aa697e75c1e973e86d28fc7
    v1.35.4/amd64/kube-controller-manager: be0dc23daaf568c51017ea867707bd38ab36a78a83982bc12af9184e8e370c2c
    v1.35.4/amd64/kube-scheduler: c796c9e54fc56745b9f50d2aa464d97d10007adc7cf0ba36a9cbf450a6f11770
    v1.35.4/amd64/kube-proxy: db3001aa69c853e5a1a5d51c15eff112e6342a0fea9c99d7e272b6e47268c0a3
    v1.35.4/amd64/kubelet: 983a6ba5a49823dcdd745c674e5e2416377dd27d6ad1b42d2befa0fb961a19f6
    v1.35.4/amd64/kubeadm: 0c0497da793f8897c14e45340da919534b615294a1aab69dc1998896c0f11145
    v1.35.4/amd64/kubectl: b529430df69a688fd61b64ad2299edb5fd71cb58be2a4779dba624c7d3510efd
    v1.35.4/arm64/kube-apiserver: ef055372df04d541c84ab8cb6dabfa67c3f5f35e6cbe7642673f94e1ca560cf3
    v1.35.4/arm64/kube-controller-manager: 0ba5bc092a1fe68987f2b4ae072146962ed31b73819c1552153894eff67968c0
    v1.35.4/arm64/kube-scheduler: ad75d09987d28f69d12959b880074ae3d2fedcf7491f5d41d6f23456d822333c
    v1.35.4/arm64/kube-proxy: 769bf09cc106c03beb7f10bf96b29ef26a9316e2a43f45b8265c7fb9b8c1d61a
    v1.35.4/arm64/kubelet: d710eef03bb4ad164bb77af9be5b11b44f874e2fc08153c7d383420d685f73e8
    v1.35.4/arm64/kubeadm: e8f6b5bee3e2c8b5965f4ae65c2ae04e3f9f426d2458a1e2f159e824d419d92c
    v1.35.4/arm64/kubectl: 6a5a4cc4e396d7626a7a693a3044b51c75520f81db30fe6816c2554e53be336f
    v1.34.4/amd64/kube-apiserver: 9da2739e1cb9981986e181e9104be1863ef1d54c497e3c0232b41e1171582180
    v1.34.4/amd64/kube-controller-manager: 089a7b944b1cd46f5e61d12dfe27ff769ebb6c11a1d671cfaae140a4174c039d
    v1.34.4/amd64/kube-scheduler: c21cc43d0d83ae406747587e7f1724f3d4a4f59e6b8095cb443d204a2affc848
    v1.34.4/amd64/kube-proxy: 707c5b303bf957b90812d3b0f4aa4733aabf9e997000ad59176c3487b061c13b
    v1.34.4/amd64/kubelet: 03b8fea715a7ef82eeaf518dee34c72670c57cc7bc40dc1320c04fbf4f15172f
    v1.34.4/amd64/kubeadm: b967f1fa0e36621c402d38bb560eb4a943954d5cf5a00e5150842f6f5da73455
    v1.34.4/amd64/kubectl: d50c359d95e0841eaad08ddc27c7be37cba8fdccfba5c8e2ded65e121ff112db
    v1.34.4/arm64/kube-apiserver: 6920f4b3e83521bc0fa591eb266f462c3c95b2a681f39aa6fea3daf6141882fe
    v1.34.4/arm64/kube-controller-manager: 9c44a983b516eb5741aa1cf9d5c38a0180893fb17bd464bf2f03c84ce000a29d
    v1.34.4/arm64/kube-scheduler: 92d517a8f6e4bb7fc2cb2db790ca78efea34820617ee3b8120f93d9e034aac9a
    v1.34.4/arm64/kube-proxy: e07d767710209884982e4ca0abedf1ae85def5349da7fa8d70c1490090eaa4e1
    v1.34.4/arm64/kubelet: c78845473c434ee85a2444eeab87f8b20f524e3ab6854a078f79468f44aad8f5
    v1.34.4/arm64/kubeadm: d8028b7e8c8d6c9b3fc3da6bc88d4d0cfb33df1b4b026a7d6e8c35d1471c9f6e
    v1.34.4/arm64/kubectl: 5b982c0644ab1e27780246b9085a5886651b4a7ed86243acbb2bacc1bea01dda
    v1.33.13/amd64/kube-apiserver: 734d5d7ca2ad533cff1f705ea44a4b29bf0a515e467ff0678884db10e2461580
    v1.33.13/amd64/kube-controller-manager: 99a6d7cd64a8ad58fea91cbda78ed2051f64c984b82e81e9fdea50a09b63c23c
    v1.33.13/amd64/kube-scheduler: 9137677bc5459cb7c39edd13b8eaf9c94b6534934f3636985633b691dc482ded
    v1.33.13/amd64/kube-proxy: 2253fdb7715d58cf8d27c0a526bece9d3a2db3fce39471db212f5de136575e44
    v1.33.13/amd64/kubelet: 0415ef7778646172f7aad830cbe09a7d903461eef9e15cd34193b85d95dfff0d
    v1.33.13/amd64/kubeadm: 0d7ba3cb4d8913305d0de966bdd9964f76942bc0274055eb7cb21f67bde4b2b9
    v1.33.13/amd64/kubectl: 316d712726d857c20744c57cb36aa47cfc79bc0af7e82cebf3780244b654c073
    v1.33.13/arm64/kube-apiserver: b879d2bbc059bf71da428ad386582bb95e11b1d3a43b6d9451376ddc89e03735
    v1.33.13/arm64/kube-controller-manager: 31238044e9ddad1e83af405eee7a22ba514f62863192a338854e15026a605214
    v1.33.13/arm64/kube-scheduler: bb6c1d2a563761c04b38968011d44da1818073e7c1538d215e1d0cccccff8e93
    v1.33.13/arm64/kube-proxy: 3ddae5187df21ca988b3dabc5c21248f8e769f930bd262618c63a0a327a8de74
    v1.33.13/arm64/kubelet: db573f065eb9f9153b60270b209ea7992b79849ecac4387dbda88401fb2ed0ff
    v1.33.13/arm64/kubeadm: 8b50c20ebe4600ee65bed74192c2595e89cd9b48e1f5e6e51cd8710d0b07902f
    v1.33.13/arm64/kubectl: 9fe8aadd5aab9421978c7ac95de6fad304a3c4c0ce9dbf4127579779e0699080
- name: etcd
  url: https://github.com/etcd-io/etcd/releases/download/{version}/etcd-{version}-linux-{arch}.tar.gz
  member: etcd-{version}-linux-{arch}/{name}
  sha256:
    v3.7.1/amd64: e8cd3fa8064c98137c5dbd78b76f969417ace84efb83c481041d7a52ffdd8fb9
    v3.7.1/arm64: d7e25e08f694b6ed7792fc7b7a891fe2c3f3d3dccfe2f3bfdb1547b0eb75b6da
    v3.7.0/amd64: b05cb07f5686dab8f9cdab89986b44f0dd24aaf5c627176aff325e21fa56f9f0
    v3.7.0/arm64: e61a0954fe6a3003ee20f45e773e12e15c58323ea485deb8a55d065170cdafe8
    v3.6.8/amd64: cf9cfe91a4856cb90eed9c99e6aee4b708db2c7888b88a6f116281f04b0ea693
    v3.6.8/arm64: 438f56a700d17ce761510a3e63e6fa5c1d587b2dd4d7a22c179c09a649366760
    v3.6.6/amd64: 887afaa4a99f22d802ccdfbe65730a5e79aa5c9ce2c8799c67e9d804c50ecedb
    v3.6.6/arm64: 8a15f5427c111ff4692753682374970fb68878401d946c2c28bdad6857db652f
    v3.6.5/amd64: 66bad39ed920f6fc15fd74adcb8bfd38ba9a6412f8c7852d09eb11670e88cac3
    v3.6.5/arm64: 7010161787077b07de29b15b76825ceacbbcedcb77fe2e6832f509be102cab6b
    v3.5.24/amd64: 042497e2ddcee06f22e5d486d81f58affa26b53ee423e2a6aaca3d3ea98c8191
    v3.5.24/arm64: efc01f6b3fbef0f000cb53bcad4845c116d7fdd8769ca39d9c40d2fe4d2e509f
    v3.5.21/amd64: adddda4b06718e68671ffabff2f8cee48488ba61ad82900e639d108f2148501c
    v3.5.21/arm64: 95bf6918623a097c0385b96f139d90248614485e781ec9bee4768dbb6c79c53f
- name: coredns
  url: https://github.com/coredns/coredns/releases/download/{version}/coredns_{number}_linux_{arch}.tgz
  member: coredns
  sha256:
    v1.14.6/amd64: 4402578c8f7b95dac1d8258bfd13e7a9d30f70d7a53f396b02a6d6ca78d56152
    v1.14.6/arm64: a99987b82977a791e232fcb828133cb645130481cc36af6e06fbf938326d2c3e
    v1.14.2/amd64: 2f08896df9d28ea0cd2294037e6d66e82f996b504e4901b791be8a3ae042029b
    v1.14.2/arm64: c723a8c5194919c600bbb0f5f4c95cd3c42472bd9aeb2cac7038ab02be910709
    v1.13.1/amd64: 1693b2bc2091981bc870c89c69fba13bd97d985cb3486e0bc2e932d73964cca8
    v1.13.1/arm64: dd0fe9f11eb4a07efcfc33fda85174ce256ebb95ef71eea0ca05011616317107
    v1.12.1/amd64: 886206d686363cd7d71c62ac47287692b954da3dfc9bcbffedd80d4b69358001
    v1.12.1/arm64: f1c9030a7fbf3c9f5421894211b3bee62de7e77d260fc4282a0d8104376b6300
    v1.12.0/amd64: c835bd5e9ba9a98df9631e5a3f0effc60f03ccb9c687c91ae2c85ebf7ab1fc34
    v1.12.0/arm64: 4946f3110fee46e53acfaef51ebc1a5a844b50411974fd652fa6935128f56271
- name: containerd
  version: v2.4.2
  url: https://github.com/containerd/containerd/releases/download/{version}/containerd-{number}-linux-{arch}.tar.gz
  member: bin/{name}
  sha256:
    v2.4.2/amd64: 35880c1dd4627e8ce56526bfabb39c144e83458ffdb197ce6f05d17d94d7d91e
    v2.4.2/arm64: fdfab81a86192ddb8165d72f116ec985485c9e12505e323c4f4579c48020f276
- name: runc
  url: https://github.com/opencontainers/runc/releases/download/{version}/runc.{arch}
  checksums: https://github.com/opencontainers/runc/releases/download/{version}/runc.sha256sum
  signature: clearsigned
  keys: runc.asc
  fingerprints:
  - C9C370B246B09F6DBCFC744C34401015D1D2D386 # Aleksa Sarai
  - C2428CD75720FACDCF76B6EA17DE5ECB75A1100E # Kir Kolyshkin
- name: cni-plugins
  url: https://github.com/containernetworking/plugins/releases/download/{version}/cni-plugins-linux-{arch}-{version}.tgz
  member: "{name}"
  sha256:
    v1.9.1/amd64: b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303
    v1.9.1/arm64: 56171987d3947707c3563db2f4001bccaf50fd63468611b9f3cbecb1375ee7ec
- name: cri-tools
  url: https://github.com/kubernetes-sigs/cri-tools/releases/download/{version}/crictl-{version}-linux-{arch}.tar.gz
  member: crictl
  sha256:
    v1.36.0/amd64: 83855e114566a8a8c44c548d515670f51de3a5e1da8b2effb59870e2f10c25a3
    v1.36.0/arm64: 68328594ccf780a80ae2b092d9f6ce484eec7cf540c275242e8fd954bfd95332
- name: kata
  version: v3.32.0
  url: https://github.com/kata-containers/kata-containers/releases/download/{number}/kata-static-{number}-{arch}.tar.zst
  sha256:
    v3.32.0/amd64: 1449ecea50bd91fa73a94648db195d18950fe869ba4b1f12d05f55f1fa7c1b01
    v3.32.0/arm64: 8736c054d9223974735394f822000823baef509e1c33405ec798240fa9b6e4b5
- name: agnhost
  image: registry.k8s.io/e2e-test-images/agnhost:{agnhost}
  member: agnhost
  sha256:
    "2.66.1": 6e2eef87d0dc77e070a7549bc5fdfa290c0fefe3359eb33c2ad1eda692fe66a4
    "2.63.0": a62f40481e05709988fe44e5035b2e0f553cd52bf0ae4e83614928255b00e8c1
- name: pause
  image: registry.k8s.io/pause:{pause}
  member: pause
  sha256:
    "3.10.2": f548e0e8e3dc1896ca956272154dde3314e8cc4fde0a57577ee9fa1c63f5baf4
    "3.10.1": 278fb9dbcca9518083ad1e11276933a2e96f23de604a3a08cc3c80002767d24c
- name: local-path-provisioner
  image: docker.io/rancher/local-path-provisioner:{version}
  member: usr/bin/local-path-provisioner
  sha256:
    v0.0.37: e757967a5ec338f6a9b371c5a9688bedaa8c3578ea3dd4db329ea0084be0a86f
- name: metallb-controller
  image: quay.io/metallb/controller:{version}
  member: controller
  sha256:
    v0.16.2: 34a6f107f29c4fc6e9d084a7f3bdb781aae7b5ee2b534195a2775ab68c09c503
- name: metallb-speaker
  image: quay.io/metallb/speaker:{version}
  member: speaker
  sha256:
    v0.16.2: 01666518b091a6651d68891c802db84b2219495d7e0e41c2e61c46f9976be231
