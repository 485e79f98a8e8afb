# Where upstream publishes binaries. Every download is verified: by its sha256, pinned here as
# "VERSION/ARCH" or "VERSION/ARCH/NAME", or else by upstream's "checksums" file. That file may
# have an OpenPGP "signature", either "clearsigned" or at a URL; "keys" is a file in configs/keys,
# and "fingerprints" are the accepted primary keys. A binary with no checksum is compiled.
# Outside Linux, ARCH is OS-ARCH. "sha512" pins, by version, a file that all platforms share.
# "version" overrides the graph's version. {url} is the file's URL, {channel} is "release" or
# "ci", and {os} and {exe} are the target's operating system and executable suffix.
#
# Do not take a pin from the download server. Take it from a project that pins the same file and
# reviews each change, and name that project beside the pin. If several do, they must agree.
# - kops: pkg/assets/assetdata
# - kubespray: roles/kubespray_defaults/vars/main/checksums.yml; older versions are in its git history
# - minikube: the hash files in deploy/iso/minikube-iso
# - tianon/dockerfiles: the product's Dockerfile, and its history
releases:
- name: kubernetes
  required: true # compiling it takes longer than everything else
  url: https://dl.k8s.io/{channel}/{version}/bin/{os}/{arch}/{name}{exe}
  checksums: "{url}.sha256"
  sha256: # from kops; kubespray also pins kubelet, kubeadm and kubectl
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
    v1.37.3/darwin-amd64/kubectl: 82db1bc2b466e9f46ed36d609d8c10523a425664e6e648a666df252b9502fe9e
    v1.37.3/darwin-arm64/kubectl: 7ac1234e7731e902e5ab2153e2ed29bbe7abddd7b0be5ffd94afb7df47da8f27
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
    v1.32.13/amd64/kube-apiserver: 02d8dfd91bd567f962bd41037a9658a5ceb7eae9fb841eb147b1090da1cc9602
    v1.32.13/amd64/kube-controller-manager: 475223ea82ecaa1d8c602bc4533d9084bd2ebfa268946ad878c1f1574164cf7a
    v1.32.13/amd64/kube-scheduler: f28eae8144413156dd28c1758f148fc55732ab07b2f485599a8ca1340fe10b50
    v1.32.13/amd64/kube-proxy: 8e28ebdb8bad2db9d84093b216d4f04eddcac3acf5b67b539fd8b14478019d64
    v1.32.13/amd64/kubelet: 4bc04c3f50725fa29ac9f0626c553941cfe07d128b3a313b7f5d176b07ab786e
    v1.32.13/amd64/kubeadm: 9060bc1257ac219cab0a91d66842cac5b9213f5c3159a5cf4aea674e73edd05c
    v1.32.13/amd64/kubectl: db2ae479a63f3665d7f704ab18c0d4d4050144237980763221835b7305703c4c
    v1.32.13/arm64/kube-apiserver: 7391dffe8c60bd9988e63d7a4f5f107a366dea529f750e5a84aab882f236bc37
    v1.32.13/arm64/kube-controller-manager: 74b6b88dc79a2cc5ca1d2a78cd03f5afb97194cf35f165e249e31868f66e625e
    v1.32.13/arm64/kube-scheduler: e95526e3cadd1ebbef2cf5c5ea7a3a68fa02979265e9f334819fa8448de34f56
    v1.32.13/arm64/kube-proxy: 5a9cf21816ce8e4df69f640b792770b3693e582a440b5f57d6fa58381562a1bc
    v1.32.13/arm64/kubelet: 46b5b8d313b47aa027e5a874fb8301503e848f313b56f54b9a2697f75409913c
    v1.32.13/arm64/kubeadm: 53d7235bb72f25af3613b383600e89b5fd20a902a976a29218f9c4bd1ba08316
    v1.32.13/arm64/kubectl: b1f87f196633a89208546d79bfa4e2470bda70e7bf42c4d3adb008ec208da9d1
    v1.31.14/amd64/kube-apiserver: db5ab86ee69c5259d349a74381940059ed7ce520b422995d32bc3199df0ddca0
    v1.31.14/amd64/kube-controller-manager: a4f225537a1f2c31dfe98f76f3daef30f2b3824059148eb2d948720d679ef466
    v1.31.14/amd64/kube-scheduler: 959a45dbd333d6671c049e5edaa54926ce654ee7f1cd38c91523e74f85458365
    v1.31.14/amd64/kube-proxy: 17afedfc3093e727c7fc07d61218b5a28807e75492bf0e757a21af66a32fc2d2
    v1.31.14/amd64/kubelet: d0c57fcda647babc5e45f2fad27bbc8be2c325fc3ab9c5b55fb1bb83352da099
    v1.31.14/amd64/kubeadm: 6358aae72b191842b95f0b3a805a5470841c80d6b2e29990afc6624e4840e316
    v1.31.14/amd64/kubectl: 8791ec7c8966b61420d55103a5fb948de9f0ca3d7306d789734975ad9704bdb0
    v1.31.14/arm64/kube-apiserver: a04ff7a178700c889b41d55b9f8360a253143e30d738f77b6cdd458ced0f4653
    v1.31.14/arm64/kube-controller-manager: fd85e181e84fb86266df601c96774c599538cd74020ba32e80b91f0f3e51f56a
    v1.31.14/arm64/kube-scheduler: 5e72e50565cdd49a658fea3accefeb1464fc7be9d4e0b974b185fff23e12dc7e
    v1.31.14/arm64/kube-proxy: 08a41eed00b65d789bd680e98ca79c585e5ef920578fb0ca1bfba172fdb08951
    v1.31.14/arm64/kubelet: e2842f132933b990a8cbc285be3a28ff1cd213fe1a3380e24e37b1d2ce5e0ca6
    v1.31.14/arm64/kubeadm: ff9d9351423fd9c7b40a39a9be11df077b1f5a40c85b70349ca0ce55cd4fd336
    v1.31.14/arm64/kubectl: 3abb0c2d7121e1833831f56fd857a93de386e76d14b64baf86220d0afe495209
    v1.30.14/amd64/kube-apiserver: 71f6dc91587303b31900862ec89dced85398c126f257f5b26b00a68cfce63f7b
    v1.30.14/amd64/kube-controller-manager: f27012abd84964ce464ae71a0896627bad02e65b0bc99dec63a1a4ea848e9054
    v1.30.14/amd64/kube-scheduler: 6e28cffebcec44e41746ad59a1bbac2c50ab7f8deb75152fcff4a2018dde7d5e
    v1.30.14/amd64/kube-proxy: fbb76ab3a0e31bca2604fca05b223764cfd6fa1132727db13c9d2123baa669e2
    v1.30.14/amd64/kubelet: 46baa60748b179164e80f5565d99dad642d554fb431925d211ffa921b917d5c7
    v1.30.14/amd64/kubeadm: bf1f8af81af8ecf003cbc03a8700c6e94a74c183ee092bbc77b92270ada2be70
    v1.30.14/amd64/kubectl: 7ccac981ece0098284d8961973295f5124d78eab7b89ba5023f35591baa16271
    v1.30.14/arm64/kube-apiserver: 82444de5112e297a23ff92c2a0ffe06e83063275ced21a1bb60575df09425baf
    v1.30.14/arm64/kube-controller-manager: fdda227a6501d4573f9c9977b8b60c2eb163bbb30e58a8a3894d0e4e01c2187c
    v1.30.14/arm64/kube-scheduler: cd41604bfb280ca9f2945e131bf859e3a059a107cec838425a104927855ac641
    v1.30.14/arm64/kube-proxy: 698ee6749632bfb10ff7415892eb585aa9d8e09c2a66edb46a0366709e260376
    v1.30.14/arm64/kubelet: b70b2dbd8ab4e64deb8522eaf7eb01f038abba3cfad3b7dd20a9e354bbc1b9a5
    v1.30.14/arm64/kubeadm: 8020618ad265918cbf0268afda624923587ac5d7545848a3029a77f6322093e4
    v1.30.14/arm64/kubectl: a32e46ae15fe41292dc6a7cd76beba7104282a5a3fa9e3686319000a537f4f5d
    v1.29.15/amd64/kube-apiserver: 2c9339c2fd71a992cc2aa9f38236e41358f6d8398f1d64c64b2e9cdf54d4453d
    v1.29.15/amd64/kube-controller-manager: a08265df508e5394720410556a1a84c3a095a22d586f681b62392c2703227b95
    v1.29.15/amd64/kube-scheduler: 691f6faa13a713ded88cbda7c9d7871c1aa65002d45231b6d68fcb190cdd49cd
    v1.29.15/amd64/kube-proxy: e311361635e207c4c436241e4addbe8b340c4675b052893cfea2f25d507d6b11
    v1.29.15/amd64/kubelet: cd0228a5820f98bbb6371344e5d6645f6486d767c30f927a1d0ec8d17eca4da5
    v1.29.15/amd64/kubeadm: d0744fbaa1e67fc65c4a3409f083e01a4ede58181c759b2feeb08b1ef10d6201
    v1.29.15/amd64/kubectl: 3473e14c7b024a6e5403c6401b273b3faff8e5b1fed022d633815eb3168e4516
    v1.29.15/arm64/kube-apiserver: d724b0a2899e0cfaa5744f8213118b2a97de323ab7810cc931e0f09c25981546
    v1.29.15/arm64/kube-controller-manager: df928de264c85582b7fef45d2c2e05cb3c85b3c0de4a9f93c0cab54a88728d49
    v1.29.15/arm64/kube-scheduler: fd00ef32fef0b0255d70784fb17a6a473c759b65a28038836a05c7761072a344
    v1.29.15/arm64/kube-proxy: 7e5ec3628ddf04dbb7f93f8e336caf7b49f7e06bf60c1f6706107b3a017e3fde
    v1.29.15/arm64/kubelet: 6bba172d4712fd3d01c6df319db7752a57b47aeea1856b23b3d65a0122a346ce
    v1.29.15/arm64/kubeadm: 5f34cc54cf72426d05f9f10015446fb02dfc8c60c15f4dd8a80eff07d65f054e
    v1.29.15/arm64/kubectl: a41984dc0ff34ee05f1283ebd9b3121c003b3469b97214738246faa5b6788f7c
    v1.28.15/amd64/kube-apiserver: a6bed06d5307bb1b8a4e5bdc8eaeb852a40a19a694579f9aa9080cbdaf62b310
    v1.28.15/amd64/kube-controller-manager: e825d8e073085a72f093ee313348ffa59c97580470998db9a4b86b12be27f988
    v1.28.15/amd64/kube-scheduler: 52d79cc61368f8f9f7e72483169ae52b9ad97e99f4e158b7862adbf0496ee269
    v1.28.15/amd64/kube-proxy: d800f4116328a906ced61eb37d1260d9d415c15dd707ccfc0ed132ca22605609
    v1.28.15/amd64/kubelet: b07a27fd5bd2419c9c623de15c1dd339af84eb27e9276c81070071065db00036
    v1.28.15/amd64/kubeadm: 0555b2c2fd30efcdb44b7fba5460c3dc3d3e39f2301e1eef7894a9f8976e1b4c
    v1.28.15/amd64/kubectl: 1f7651ad0b50ef4561aa82e77f3ad06599b5e6b0b2a5fb6c4f474d95a77e41c5
    v1.28.15/arm64/kube-apiserver: 1f818256ca73b84d18111918a41ddbb626d860d8165874540dedcc7deaf848b7
    v1.28.15/arm64/kube-controller-manager: 106ac56597cf0a5d5c7712d964d20787a57cb01d14c1b36bd3aca638fd7b670a
    v1.28.15/arm64/kube-scheduler: 654fe80bb266601dad5e4b4a81791536d2d3c42257495fb952c041f4367380ab
    v1.28.15/arm64/kube-proxy: edaf585fad5efe571aea3bbc335e214e81c538f0efbe82a200ca4e408b5db30d
    v1.28.15/arm64/kubelet: 7dfb8087ee0eff9a3f667e1ec749b5a57a0848e59ce9ed42ad00e7ece1c55274
    v1.28.15/arm64/kubeadm: e907b9e8e47a42ea5c1a15d0f7f493337dd35fc53540d344af6fecf191f5764e
    v1.28.15/arm64/kubectl: 7d45d9620e67095be41403ed80765fe47fcfbf4b4ed0bf0d1c8fe80345bda7d3
    v1.27.16/amd64/kube-apiserver: 502149f88302c982fd78e0d295a1793efd3a3d7cc584029d252c7140b03e1e4f
    v1.27.16/amd64/kube-controller-manager: a8ed11464d6f1c8e29fab2ca88c09dc3db504c951bfa0cd015e1c6409fb5315d
    v1.27.16/amd64/kube-scheduler: 241737dbf882eb146c8f4f47def0c2e3f21c996209bb8934131cb0dc1f407d1c
    v1.27.16/amd64/kube-proxy: b5abd5a3f7c8a6031a51d15dc10b21118edf2ca8a48af887da00d627bf3fda19
    v1.27.16/amd64/kubelet: 1b390641b47c6f9265ed8d19b48a8aa334ac28c825ad7ee8201717a5d9e8b759
    v1.27.16/amd64/kubeadm: 33622018f83515331ac70c2041eba5d814a6d78a40b8869f089ea502f63a1421
    v1.27.16/amd64/kubectl: 97ea7cd771d0c6e3332614668a40d2c5996f0053ff11b44b198ea84dba0818cb
    v1.27.16/arm64/kube-apiserver: fccf4b0d7eaa69df92e48fb8adb2d83f16d91be0c429520fcebef6c14bf71fb8
    v1.27.16/arm64/kube-controller-manager: 779f1037d208fe51b17e92efe9e1c504e1a19b1aaf596005d596521a8354eba7
    v1.27.16/arm64/kube-scheduler: 8bbe3e0774bec8d552fb37acabaedf47b612d46de9045920a14b68db568184a4
    v1.27.16/arm64/kube-proxy: 0d51d5b769013ee34efb6b8e2040d41e5bc50c819022bfb6aeb5581c0c0540d1
    v1.27.16/arm64/kubelet: 2d3cfefc64e1ff5f1e1b8bcba0589a4a9b247f7bcd43cb78645f346687cbbef3
    v1.27.16/arm64/kubeadm: 39fb88ab0f6b943bbe61dde5d7ea58ce728045a0556f9b6f56d66fe1f20affcc
    v1.27.16/arm64/kubectl: 2f50cb29d73f696ffb57437d3e2c95b22c54f019de1dba19e2b834e0b4501eb9
    v1.26.15/amd64/kube-apiserver: 678d12bccc05b62939a6b88d0f259e74b0a8f89a948683fa8384ed45f96ecb36
    v1.26.15/amd64/kube-controller-manager: c28537f358853704a8f81ae295d8fe16cb9f5708a45395a8f03df35f8afc37b1
    v1.26.15/amd64/kube-scheduler: 6a48bed17b490ae94fa17738523422f1d541c405a5f308225d46962c6d7351cc
    v1.26.15/amd64/kube-proxy: eeb52b9c27b368b14e078720be5fc7f6c203469ce49b89bbfa60164965afc74f
    v1.26.15/amd64/kubelet: 20db3c21d8e7215a581e48393be5b924267f1bb82ac69e22bd701a10df9f3974
    v1.26.15/amd64/kubeadm: 7e0f5bd34ddc6fac932cf9a137c57ade150ec53f9558d693e336ed9948d6ba76
    v1.26.15/amd64/kubectl: b75f359e6fad3cdbf05a0ee9d5872c43383683bb8527a9e078bb5b8a44350a41
    v1.26.15/arm64/kube-apiserver: 01c28100b8c6525d86ad108db95bf84b3190cfc721f882487d12d4eedab44dc1
    v1.26.15/arm64/kube-controller-manager: 2eb867bac54b008ed3c82712ca18439bf489c4415d1d4dc4f0180e4f36f6139b
    v1.26.15/arm64/kube-scheduler: 578e17236a1aae8b6c11a919013a3ab8d40afeef16e2c823299b5e59363851aa
    v1.26.15/arm64/kube-proxy: ddfd38ea10b7874897d551495b32daf44ca6faaf987752fbf97239f85845ad21
    v1.26.15/arm64/kubelet: 4de64168aa08fe2149ec4a29cfaa683947a8ad866090aaf2c75336ce547b85b0
    v1.26.15/arm64/kubeadm: 881a76cc98da0fe91394cb26f909186d0dcbf378262d11803ccf76f2a84a9039
    v1.26.15/arm64/kubectl: 1396313f0f8e84ab1879757797992f1af043e1050283532e0fd8469902632216
    v1.25.0/amd64/kube-apiserver: ea00745510624e45c6c70f1b59eb6c78970312ef8c9b55ad8eefb596a82641a9
    v1.25.0/amd64/kube-controller-manager: 36b85eb5e07975f1739e103180789da02268330d0098a79ba294879e47a5294b
    v1.25.0/amd64/kube-scheduler: 213fcee23125ef9d1da9f1056744296dc20e8fc8d0f2a0137fa0e5eca631fdb8
    v1.25.0/amd64/kube-proxy: cb5d7b88af701892d64c17c1ceb65d52a40d657494c9fa519ea9a86fb61465d9
    v1.25.0/amd64/kubelet: 7f9183fce12606818612ce80b6c09757452c4fb50aefea5fc5843951c5020e24
    v1.25.0/amd64/kubeadm: 10b30b87af2cdc865983d742891eba467d038f94f3926bf5d0174f1abf6628f8
    v1.25.0/amd64/kubectl: e23cc7092218c95c22d8ee36fb9499194a36ac5b5349ca476886b7edc0203885
    v1.25.0/arm64/kube-apiserver: 8d46752083ebcf27d4d2e6051e064acd705d1341c38803ab29030c0f018015fc
    v1.25.0/arm64/kube-controller-manager: a21b254c61a954f581a5ab8af4a72ccb625dd171ea22d35aa9004dab0b8d26e4
    v1.25.0/arm64/kube-scheduler: 075663caafdd9b815b0bda127d5775c77d343892842df86bc40ae1b6bead7678
    v1.25.0/arm64/kube-proxy: 5a1181ee087f2afe0c5d914fe29a091764c7c080ec394b26dee7e2fe6249178d
    v1.25.0/arm64/kubelet: 69572a7b3d179d4a479aa2e0f90e2f091d8d84ef33a35422fc89975dc137a590
    v1.25.0/arm64/kubeadm: 07d9c6ffd3676502acd323c0ca92f44328a1f0e89a7d42a664099fd3016cf16b
    v1.25.0/arm64/kubectl: 24db547bbae294c5c44f2b4a777e45f0e2f3d6295eace0d0c4be2b2dfa45330d
- name: kubernetes-test # neither the release notes nor the projects above have its checksums
  url: https://dl.k8s.io/{channel}/{version}/kubernetes-test-{os}-{arch}.tar.gz
  checksums: "{url}.sha256"
  member: kubernetes/test/bin/{name}{exe}
- name: kubernetes-src
  url: https://dl.k8s.io/{channel}/{version}/kubernetes-src.tar.gz
  checksums: "{url}.sha256"
  member: test/conformance/testdata/{name}
  sha512: # from CHANGELOG/CHANGELOG-1.37.md in Kubernetes v1.37.4
    v1.37.3: 6675e487bdc83a4a898ddfbb78a44994c420bf0f8dd3ccc6bdd8b20c17d83d6599aa10a2c848f376b1fec13e759268080c21d7273eaf786f943fc3e5b01c16f9
- name: etcd
  url: https://github.com/etcd-io/etcd/releases/download/{version}/etcd-{version}-linux-{arch}.tar.gz
  member: etcd-{version}-linux-{arch}/{name}
  sha256: # from kubespray
    v3.7.3/amd64: 5dfa9cc3b3ce3b4b491fbcc2057d3daa166bcc6676f743fcd20f8e5760cb9775
    v3.7.3/arm64: ce4c08f5f43d99f0d1993552ce2906829c0366077a97e5e52529337f151a29fb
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
  sha256: # from tianon/dockerfiles
    v1.15.0/amd64: 2495c5b8f3fab6d0a336c397f1227b75406d86e6ec7125744a29df9e936ab8cd
    v1.15.0/arm64: 73a5bf107c9791d57741ccd59ad138ab00bcd5bb3f62e2e28c999f5c047334a4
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
  url: https://github.com/containerd/containerd/releases/download/{version}/containerd-{number}-linux-{arch}.tar.gz
  checksums: "{url}.sha256sum"
  member: bin/{name}
  sha256: # from tianon/dockerfiles; minikube also pins v2.4.2
    v2.4.4/amd64: 303459653ef8ca12ed05e636a7c0e320e5b801d71db10f66cb65e01add55c39b
    v2.4.4/arm64: e103a31bb430f621cab5491fae107446de4692ca4e4324e12f316a6169c63ed1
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
  sha256: # from kubespray
    v1.5.2/amd64: 599f6f94ff8c5057241eff0d54c3c74f95c34935b6457b33fe545defc61e9488
    v1.5.2/arm64: d10ecae898361832a059be2089bab92d158aec54661b18ed7346ed79628b46b0
    # These releases were signed with a subkey that has since been revoked.
    v1.1.4/amd64: db772be63147a4e747b4fe286c7c16a2edc4a8458bd3092ea46aaee77750e8ce
    v1.1.4/arm64: dbb71e737eaef454a406ce21fd021bd8f1b35afb7635016745992bbd7c17a223
    v1.1.3/amd64: 6e8b24be90fffce6b025d254846da9d2ca6d65125f9139b6354bab0272253d01
    v1.1.3/arm64: 00c9ad161a77a01d9dcbd25b1d76fa9822e57d8e4abf26ba8907c98f6bcfcd0f
    v1.1.2/amd64: e0436dfc5d26ca88f00e84cbdab5801dd9829b1e5ded05dcfc162ce5718c32ce
    v1.1.2/arm64: 6ebd968d46d00a3886e9a0cae2e0a7b399e110cf5d7b26e63ce23c1d81ea10ef
    v1.1.0/amd64: ab1c67fbcbdddbe481e48a55cf0ef9a86b38b166b5079e0010737fd87d7454bb
    v1.1.0/arm64: 9ec8e68feabc4e7083a4cfa45ebe4d529467391e0b03ee7de7ddda5770b05e68
- name: crun
  # A source build has Debian's crun. v1.29 lets mounts leak to the node (containers/crun#2197), and no
  # two projects agree on the checksums of a later release.
  version: v1.28.0
  url: https://github.com/containers/crun/releases/download/{short}/crun-{short}-linux-{arch}
  sha256: # from kubespray up to v1.17; the others are pinned by two unrelated projects
    v1.29.1/amd64: 0a5ea25cafe618bbfbf1c747871155063619f18025ccdd8ad648c97633f35d57
    v1.29.1/arm64: 1ea99c6fc7a8e17a4a1d666df09cccb0769a4db0aa738cf38c967a777a731b1d
    v1.28.0/amd64: 2aa6b7024a9c9f153895c0d11ae233d3758f54844011c3a039e3e89048d01d42
    v1.28.0/arm64: cc1e8ec89aef1422e0741be196f9ed099e2e09d2f48f30f27cd44a22ef1f0342
    v1.17.0/amd64: e9512a3e034e781b2396d068fd24eafcd5788e410403da886df9dc8871d504a5
    v1.17.0/arm64: 3049017b99208f5ecd15c1366f47a77dace87f42dccf317ad40a07f1a867518c
    v1.16.1/amd64: 7b6f1791fb9b2c49ec959b9384b3c4e2ec8c69945fd5292a179d23eb62422eb3
    v1.16.1/arm64: 973817340e6da12c90c751b011c797396940cca965cefa74557bd1c0939f4042
- name: cni-plugins
  url: https://github.com/containernetworking/plugins/releases/download/{version}/cni-plugins-linux-{arch}-{version}.tgz
  member: "{name}"
  sha256: # from kops, kubespray and minikube
    v1.9.1/amd64: b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303
    v1.9.1/arm64: 56171987d3947707c3563db2f4001bccaf50fd63468611b9f3cbecb1375ee7ec
- name: cri-tools
  url: https://github.com/kubernetes-sigs/cri-tools/releases/download/{version}/crictl-{version}-linux-{arch}.tar.gz
  member: crictl
  sha256: # from kubespray
    v1.36.0/amd64: 83855e114566a8a8c44c548d515670f51de3a5e1da8b2effb59870e2f10c25a3
    v1.36.0/arm64: 68328594ccf780a80ae2b092d9f6ce484eec7cf540c275242e8fd954bfd95332
- name: kata
  version: v3.32.0
  url: https://github.com/kata-containers/kata-containers/releases/download/{number}/kata-static-{number}-{arch}.tar.zst
  sha256: # from kubespray
    v3.32.0/amd64: 1449ecea50bd91fa73a94648db195d18950fe869ba4b1f12d05f55f1fa7c1b01
    v3.32.0/arm64: 8736c054d9223974735394f822000823baef509e1c33405ec798240fa9b6e4b5
- name: critest
  url: https://github.com/kubernetes-sigs/cri-tools/releases/download/{version}/critest-{version}-linux-{arch}.tar.gz
  checksums: "{url}.sha256"
  member: critest
- name: distribution
  url: https://github.com/distribution/distribution/releases/download/{version}/registry_{number}_linux_{arch}.tar.gz
  member: registry
  sha256: # from the Dockerfile of the official registry image
    v3.1.2/amd64: 40df2224d410f72ae425c3371873b078bbdbda3b8b612be9571f0e6751f3acc8
    v3.1.2/arm64: 09d26f88d2c0f161bd1b8bfc6c123571cc3d291dcca8af5477b3cacc4ec95e73
- name: docker
  url: https://download.docker.com/linux/static/stable/{uname}/docker-{number}.tgz
  member: docker/{name}
  sha256: # from minikube
    v28.5.2/amd64: ea90cfd12e1eeb12aa1c971741adb8bd4ed88e2a574eaac13f5029a1dbc6300d
    v28.5.2/arm64: 9e4f82996ab790724094475ebed33a736434bfe5d45231b676fef22ffb80044d
    v27.3.1/amd64: 9b4f6fe406e50f9085ee474c451e2bb5adb119a03591f467922d3b4e2ddf31d3
    v27.3.1/arm64: 4da6a6c7502b7ab561675a5ff5ac192d9b49d76d0b8847cf17ade246122279f4
    v26.1.4/amd64: a9cede81aa3337f310132c2c920dba2edc8d29b7d97065b63ba41cf47ae1ca4f
    v26.1.4/arm64: 6f1a5fb161aef875d305ee4f79e65492b3c13e90dbe0a339df2ad6515e4f6849
    v25.0.4/amd64: 23db817b99aac6d5d7fcb1f706e50b5a412d78a9438975d6b4a54c58dc409bfb
    v25.0.4/arm64: ce7b2ffb522cde59f2bb4b67a17db4aaf66b058532effcd583ab85d02ede529f
- name: cri-dockerd
  version: v0.4.11 # the module proxy does not serve it; see the corrections in components.yaml
  url: https://github.com/Mirantis/cri-dockerd/releases/download/{version}/cri-dockerd-{number}.{arch}.tgz
  member: cri-dockerd/{name}
  sha256: # from minikube (v0.4) and kubespray (v0.4.11 and v0.3)
    v0.4.11/amd64: eb8a965169e82da1e57339a2f0a9296fcaff3202455fd7254080cdb53f4d0522
    v0.4.11/arm64: 3c96b0ab6eaa12135caaa0e1fcf1570b8d058635c25da52d7070b23a87711ac2
    v0.4.3/amd64: c94c3d6de364a13375d8d7448e4c64f5cb12960fbb1cdd7ac708bece418e4dba
    v0.4.3/arm64: f1b693ca030f2809b789eacd3fc26ab5f6d85ab68ab184fa3c003572fafe3109
    v0.3.26/amd64: 87f31c964d974cdce9c883c79b69e355c3c323e51d3a7d36cda140e6df7b8d5a
    v0.3.26/arm64: d33e46e0d7ce28b22fdf7fa6327961cf0220ec3814fd7cc482f8cb77e7fd986a
- name: cri-o
  url: https://storage.googleapis.com/cri-o/artifacts/cri-o.{arch}.{version}.tar.gz
  checksums: "{url}.sha256sum"
  member: cri-o/bin/{name}
  sha256: # from kubespray
    v1.37.5/amd64: 6066bcf180d052e1d6a568fa2e5f32c0122449daf7b253e60afd1541898e9f39
    v1.37.5/arm64: e7067a03ad67e26a9aecba4db82950039171b8325b596e5116f1cca744f03c55
    v1.36.1/amd64: d4130449e5b74eede2448864efbca233b819ad0df92a7227780a7b9e4400b2c4
    v1.36.1/arm64: 133eb38d40cd5904b89635c5b30aa41ecf1c8fba56f98a05e067cb6a591ca35e
    v1.35.6/amd64: 481c1de44de8a71dc299b3605c7b5f6044f656207cf5d39c14d4c840653bb7f5
    v1.35.6/arm64: 90142d24760afe66fd082a58d2ce752f01aef58b5a2bb96e03dca23e96cff834
    v1.34.11/amd64: 412d3f0490a37c45933134f4c899cc5b97faf9408a35daf562f672c277d37a0b
    v1.34.11/arm64: 8c8080cb799155b7a40d706c48fcced6869d8942f321042fc16502b42fcbec26
    v1.33.12/amd64: a1b0677be57fc803b61fefc31874af0fcedfa3e24b60d636a75e9150a351d657
    v1.33.12/arm64: b30556d67779e591b4ab449f100764cedfc18700a153d7f5ba648960d3960816
    v1.32.13/amd64: 27e2bf049f589a568d45c4fdd0eaf119680176c202bd09219f8726ba37f9c21e
    v1.32.13/arm64: f40004183d93bb203231385b5dd07a32e17eced47213817c1958ccc9eea73f70
    v1.31.13/amd64: e0231cfdac55c85b0902c97d5836b2467b0354c9c5c43bbef266faae13cbc5e2
    v1.31.13/arm64: 2415aa2b897bef13d65e45e185d2f4bd628c404d5c5d9419dbf278bf3e64f29a
    v1.30.13/amd64: 8a40791ee8be099f861574bfca0908fa1c17f9513c47cb8025c833fe59c6c3c7
    v1.30.13/arm64: f9eda79e902660e8dd53231d533e6f4f0feaa6a3fc1b15bb30b8f17e8d9bf93c
- name: gvisor
  version: "20260223.0"
  url: https://storage.googleapis.com/gvisor/releases/release/{version}/{uname}/{name}
  checksums: "{url}.sha512"

# Digests of multi-architecture images. Images without one are pulled by tag.
imageDigests:
  # From docker-library/repo-info, repos/NAME/remote.
  docker.io/library/debian:bookworm-slim: abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241
  docker.io/library/traefik:v3.5.4: 4df0a50fcf71b454c0d7ad17675776dc8d37359deae3291895bdaa008c1b9972
  # From kubernetes/k8s.io, registry.k8s.io/images/*/images.yaml.
  registry.k8s.io/build-image/distroless-iptables:v0.8.9: 3683a249e21485a246892fc122f6bba1ce04013944982bb06132abff56c8e9a3
  registry.k8s.io/build-image/distroless-iptables:v0.9.10: 43ff42ea4559eb62fcbd15f42cb6bcc4c68c8b1e2b3c834d32343a3e8c6cdda6
  registry.k8s.io/build-image/distroless-iptables:v0.9.6: 33f27a340efd1f0a0341bd85755f1752af00b27debaf2f2876a3ef5dcc07f84a
  registry.k8s.io/coredns/coredns:v1.10.1: a0ead06651cf580044aeb0a0feba63591858fb2e43ade8c9dea45a6a89ae7e5e
  registry.k8s.io/coredns/coredns:v1.11.1: 1eeb4c7316bacb1d4c8ead65571cd92dd21e27359f0d4917f1a5822a73b75db1
  registry.k8s.io/coredns/coredns:v1.11.3: 9caabbf6238b189a65d0d6e6ac138de60d6a1c419e5a341fbbb7c78382559c6e
  registry.k8s.io/coredns/coredns:v1.12.0: 40384aa1f5ea6bfdc77997d243aec73da05f27aed0c5e9d65bfa98933c519d97
  registry.k8s.io/coredns/coredns:v1.12.1: e8c262566636e6bc340ece6473b0eed193cad045384401529721ddbe6463d31c
  registry.k8s.io/coredns/coredns:v1.13.1: 9b9128672209474da07c91439bf15ed704ae05ad918dd6454e5b6ae14e35fee6
  registry.k8s.io/coredns/coredns:v1.14.2: e7e6440cfd1e919280958f5b5a6ab2b184d385bba774c12ad2a9e1e4183f90d9
  registry.k8s.io/coredns/coredns:v1.14.6: 900f9c109f7a33545d3c811516e8376df9019147b750f5ce3e254468769176ea
  registry.k8s.io/coredns/coredns:v1.15.0: 0a9d8c8ddf34347eb59aad9a8784f0710de88d6d112726d11d271f9bc6daca26
  registry.k8s.io/coredns/coredns:v1.8.6: 5b6ec0d6de9baaf3e92d0f66cd96a25b9edbce8716f5f15dcd1a616b3abd590e
  registry.k8s.io/coredns/coredns:v1.9.3: 8e352a029d304ca7431c6507b56800636c321cb52289686a581ab70aaa8a2e2a
  registry.k8s.io/e2e-test-images/agnhost:2.39: 7e8bdd271312fd25fc5ff5a8f04727be84044eb3d7d8d03611972a6752e2e11e
  registry.k8s.io/e2e-test-images/agnhost:2.40: af7e3857d87770ddb40f5ea4f89b5a2709504ab1ee31f9ea4ab5823c045f2146
  registry.k8s.io/e2e-test-images/agnhost:2.43: 16bbf38c463a4223d8cfe4da12bc61010b082a79b4bb003e2d3ba3ece5dd5f9e
  registry.k8s.io/e2e-test-images/agnhost:2.47: cc249acbd34692826b2b335335615e060fdb3c0bca4954507aa3a1d1194de253
  registry.k8s.io/e2e-test-images/agnhost:2.52: b173c7d0ffe3d805d49f4dfe48375169b7b8d2e1feb81783efd61eb9d08042e6
  registry.k8s.io/e2e-test-images/agnhost:2.53: 99c6b4bb4a1e1df3f0b3752168c89358794d02258ebebc26bf21c29399011a85
  registry.k8s.io/e2e-test-images/agnhost:2.55: 541cafada1867e8684b25d24f0cb1132e76aff093401b5987490b654fbd79c0a
  registry.k8s.io/e2e-test-images/agnhost:2.56: 352a050380078cb2a1c246357a0dfa2fcf243ee416b92ff28b44a01d1b4b0294
  registry.k8s.io/e2e-test-images/agnhost:2.59: 10ed98804c877e505e17bced991682b6fd50ab1da9cddcd19935b48d645da40a
  registry.k8s.io/e2e-test-images/agnhost:2.63.0: a62f40481e05709988fe44e5035b2e0f553cd52bf0ae4e83614928255b00e8c1
  registry.k8s.io/e2e-test-images/agnhost:2.66.1: 6e2eef87d0dc77e070a7549bc5fdfa290c0fefe3359eb33c2ad1eda692fe66a4
  registry.k8s.io/e2e-test-images/agnhost:2.68.0: bca0907778bb7505ffc553c3cc7ff58d0d532ba5529797546e080e931b25d062
  registry.k8s.io/e2e-test-images/busybox:1.29-2: c318242786b139d18676b1c09a0ad7f15fc17f8f16a5b2e625cd0dc8c9703daf
  registry.k8s.io/e2e-test-images/busybox:1.29-4: 2e0f836850e09b8b7cc937681d6194537a09fbd5f6b9e08f4d646a85128e8937
  registry.k8s.io/e2e-test-images/busybox:1.36.1-1: a9155b13325b2abef48e71de77bb8ac015412a566829f621d06bfae5c699b1b9
  registry.k8s.io/e2e-test-images/busybox:1.37.0-1: 0ffbe172f8d245c83f285c6992b452c53d085661e03ddfd3b484332026e6c8bb
  registry.k8s.io/e2e-test-images/busybox:1.37.0-2: 690925c6f3493b235eb590113f8c481564dcd4f1962cf7d5b321f185980721ef
  registry.k8s.io/e2e-test-images/busybox:1.38.0-1: 302d6221f7d600725e0f926f9f04f8fbbb2a32678b4e991da760a5062d4dc7e1
  registry.k8s.io/e2e-test-images/glibc-dns-testing:2.0.0: 5017306bb8d1d4c34b7678e69c26b6d6c44168bbe600829c4cae5534c7d0324a
  registry.k8s.io/e2e-test-images/glibc-dns-testing:2.1.1: f37f573a5ad1049cfc06b0965bc7170e81b2690bd6fa6b65029d68f72515c1c2
  registry.k8s.io/e2e-test-images/httpd:2.4.38-2: 1b9d1b2f36cb2dbee1960e82a9344aeb11bd4c4c03abf5e1853e0559c23855e3
  registry.k8s.io/e2e-test-images/httpd:2.4.38-4: 148b022f5c5da426fc2f3c14b5c0867e58ef05961510c84749ac1fddcb0fef22
  registry.k8s.io/e2e-test-images/httpd:2.4.39-2: 20f25f275d46aa728f7615a1ccc19c78b2ed89435bf943a44b339f70f45508e6
  registry.k8s.io/e2e-test-images/httpd:2.4.39-4: 3fe7acf013d1264ffded116b80a73dc129a449b0fccdb8d21af8279f2233f36e
  registry.k8s.io/e2e-test-images/jessie-dnsutils:1.5: 11e6a66017ba4e4b938c1612b7a54a3befcefd354796c04e1dba76873a13518e
  registry.k8s.io/e2e-test-images/jessie-dnsutils:1.7: 24aaf2626d6b27864c29de2097e8bbb840b3a414271bf7c8995e431e47d8408e
  registry.k8s.io/e2e-test-images/kitten:1.10: 207488cd300a2f24c8ff1f970108996b7bba1c558779a84e566e5d3068a697b8
  registry.k8s.io/e2e-test-images/kitten:1.8: e122d064bcccffaa662f800ea6982cb90de0b5d5d309273e2f99fef6b99c865d
  registry.k8s.io/e2e-test-images/nautilus:1.10.0: 25495248a0136faac012e81f1a4b689bb540217f1fd57bc1c03e62b98a8d03e7
  registry.k8s.io/e2e-test-images/nautilus:1.5: 99c0d6f1ad24a1aa1905d9c6534d193f268f7b23f9add2ae6bb41f31094bdd5c
  registry.k8s.io/e2e-test-images/nautilus:1.7: 80ba6c8c44f9623f06e868a1aa66026c8ec438ad814f9ec95e9333b415fe3550
  registry.k8s.io/e2e-test-images/nautilus:1.8: f2e26351c2132bf496376a780cb5985805d8f53b71e55571a759292c3325b718
  registry.k8s.io/e2e-test-images/nginx:1.14-2: 13616070e3f29de4417eee434a8ef472221c9e51b3d037b5a6b46cef08eb7443
  registry.k8s.io/e2e-test-images/nginx:1.14-4: 5c99cf6a02adda929b10321dbf4ecfa00d87be9ba4fb456006237d530ab4baa1
  registry.k8s.io/e2e-test-images/nginx:1.15-4: db048754ae68ae337d8fa96494c96d2a1204c3320f5dcf7e8e71085adec85da6
  registry.k8s.io/e2e-test-images/nginx:1.27-0: 037a9ce8ffbc267f5e65bc08e1279da84b6f136bbf9bbf5a15cfb4088dc85b7d
  registry.k8s.io/e2e-test-images/nginx:1.27.0-2: 11d0107f43f9a06c8bb11f85eb5a06f08c8f3366c3bf1527a78e01ee4931da84
  registry.k8s.io/e2e-test-images/nginx:1.28.0-2: bd9f6004d508e6a698ed3438ff968ed827912e95ed156f6aeece836ac1c0c815
  registry.k8s.io/e2e-test-images/nonewprivs:1.3: 8ac1264691820febacf3aea5d152cbde6d10685731ec14966a9401c6f47a68ac
  registry.k8s.io/e2e-test-images/nonewprivs:1.4: 176bf4c0e3555b7be45fb0922a463de6019746cbbb27fa74bd0e97a6dad6af9c
  registry.k8s.io/e2e-test-images/nonroot:1.4: ee9f50b3c64b174d296d91ca9f69a914ac30e59095dfb462b2b518ad28a63655
  registry.k8s.io/e2e-test-images/nonroot:1.5: 4f7a587cdbc2aec71473e791e5e783355955efaaf9b1b8e11193c45fe34c89c5
  registry.k8s.io/e2e-test-images/nonroot:1.6.0: 0711ba9635b07b8ea45bb6120fb046443e19e72f321ab29ed71b9ba7f41ace3d
  registry.k8s.io/e2e-test-images/regression-issue-74839:1.4: 55cf49aeaafe4b3e8ce90783e6bb59e5a8b1b6b41aaeced7d0b26562a149ffb0
  registry.k8s.io/e2e-test-images/regression-issue-74839:1.5: ed3425d5ebd5d0cad5e8e2ca2c9756fcf7d25f2d4a9ed8efa80333952bdfe2a5
  registry.k8s.io/e2e-test-images/sample-apiserver:1.17.5: f9c93b92b6ff750b41a93c4e4fe0bfe384597aeb841e2539d5444815c55b2d8f
  registry.k8s.io/e2e-test-images/sample-apiserver:1.29.2: 19d4ecf1e0731b9ea55aca9c070d520f68b96ed0defbcc0e4eefe97b3d663ca3
  registry.k8s.io/e2e-test-images/sample-apiserver:1.33.8: 3030ce8d9c27def13b72e42196375bd96b4cfc4d7ed46ac8fff54aa4997056cc
  registry.k8s.io/etcd:3.5.10-0: 22f892d7672adc0b9c86df67792afdb8b2dc08880f49f669eaaa59c47d7908c2
  registry.k8s.io/etcd:3.5.12-0: 44a8e24dcbba3470ee1fee21d5e88d128c936e9b55d4bc51fbef8086f8ed123b
  registry.k8s.io/etcd:3.5.15-0: a6dc63e6e8cfa0307d7851762fa6b629afb18f28d8aa3fab5a6e91b4af60026a
  registry.k8s.io/etcd:3.5.16-0: c6a9d11cc5c04b114ccdef39a9265eeef818e3d02f5359be035ae784097fdec5
  registry.k8s.io/etcd:3.5.21-0: d58c035df557080a27387d687092e3fc2b64c6d0e3162dc51453a115f847d121
  registry.k8s.io/etcd:3.5.24-0: 251e7e490f64859d329cd963bc879dc04acf3d7195bb52c4c50b4a07bedf37d6
  registry.k8s.io/etcd:3.5.4-0: 6f72b851544986cb0921b53ea655ec04c36131248f16d4ad110cb3ca0c369dc1
  registry.k8s.io/etcd:3.5.6-0: dd75ec974b0a2a6f6bb47001ba09207976e625db898d1b16735528c009cb171c
  registry.k8s.io/etcd:3.6.5-0: 042ef9c02799eb9303abf1aa99b09f09d94b8ee3ba0c2dd3f42dc4e1d3dce534
  registry.k8s.io/etcd:3.6.6-0: 60a30b5d81b2217555e2cfb9537f655b7ba97220b99c39ee2e162a7127225890
  registry.k8s.io/etcd:3.6.8-0: 397189418d1a00e500c0605ad18d1baf3b541a1004d768448c367e48071622e5
  registry.k8s.io/etcd:3.7.0-0: 6ecefbe2510c4a30573a62a4d6dd175acf881ca67003fcd91849a16df7a724d5
  registry.k8s.io/etcd:3.7.3-0: 0d27b9478551f431f82d1e0ddb6c87ad07ebae8b904c637f3a99213349523910
  registry.k8s.io/kube-apiserver:v1.23.17: 46953dc9bc74e9a5dc86a994b3f7717805f9d0c690bafe78ab7af631b757decf
  registry.k8s.io/kube-apiserver:v1.25.0: f6902791fb9aa6e283ed7d1d743417b3c425eec73151517813bef1539a66aefa
  registry.k8s.io/kube-apiserver:v1.26.15: 0dc6d5ba5863218a391de0952d27701d2715254b0fbfb3670cadd3074b057f8f
  registry.k8s.io/kube-apiserver:v1.27.16: 77fe7968e3b27222e2719b3df7efa37494e0504497b865b19e2595ef5f790520
  registry.k8s.io/kube-apiserver:v1.28.15: 6dfa84f5d6be711ae0d19758201d337e836ab7de73306ff14725ceaa978fea8f
  registry.k8s.io/kube-apiserver:v1.29.15: fd82c74e0773a10396055904753126411b3a9584cc453e1c7152c81018a933b6
  registry.k8s.io/kube-apiserver:v1.30.14: be079fe85d6b6804b89ab4fdd6a35cd56341e99ea809881cfe37962f440dc1be
  registry.k8s.io/kube-apiserver:v1.31.14: 4dad587106d2e96fe12987e525e1d73aeb7fa96c6b84104b259404a18688c5f8
  registry.k8s.io/kube-apiserver:v1.32.13: 5e9be27d5eff9604717cdb6021861490b060baa2097783fcf2e695e1035a141d
  registry.k8s.io/kube-apiserver:v1.33.13: 576c504089365f4540dce71901ecd49a6802a1fb1f59e42d5e96b422a80b5beb
  registry.k8s.io/kube-apiserver:v1.34.4: f2b5a686d329b24ef4f4b057ddaf61e01874122d584e99c2a19d1e1714e4b7ae
  registry.k8s.io/kube-apiserver:v1.35.12: 7e0d6a98b496500629592528f2a2d575863abb9c3f99a16f511c69fa7f504d74
  registry.k8s.io/kube-apiserver:v1.35.4: 06b4bb208634a107ab9e6c50cdb9df178d05166a700c0cc448d59522091074b5
  registry.k8s.io/kube-apiserver:v1.36.3: b4bc06c81fd76f81174e6c19ddacf477acdf1583e7a5846ebbd513493aef6e43
  registry.k8s.io/kube-apiserver:v1.36.8: 53c232344d9313d867f6d85dbc3d777e81afe16d03143e6e300a394b545ef0cf
  registry.k8s.io/kube-apiserver:v1.37.3: 1a00343a748fe98faed757d719c4836465dfc63c96a6d3d07f2fc20397971773
  registry.k8s.io/kube-apiserver:v1.38.0: 4939fc987833b4e0d2fd6b77252045271a5f119a47bd29d5d0021d6073e4fb6e
  registry.k8s.io/kube-controller-manager:v1.23.17: fd32cfc25e88bdecd9259b4d207f5ff9389e5b926ac19319af46731cd8469153
  registry.k8s.io/kube-controller-manager:v1.25.0: 66ce7d460e53f942bb4729f656d66fe475ec3d41728de986b6d790eee6d8205d
  registry.k8s.io/kube-controller-manager:v1.26.15: ea4dd4c0905132110aca01e638d87f861dfa9db229c7022c583f4076ade0c23a
  registry.k8s.io/kube-controller-manager:v1.27.16: 25ccfb06da9ceabfdfcb6826925b4ea0dc7b271beec5355ad49ca8687ebcad67
  registry.k8s.io/kube-controller-manager:v1.28.15: dadd2a3784783018a7ee8588d11f787fee4d5424f2cdd6ce89d3ba1844a6c175
  registry.k8s.io/kube-controller-manager:v1.29.15: 4f05be2c0667d9f4975bcc43d5e136b2436946f84c8f7dc2d2da14392e761a71
  registry.k8s.io/kube-controller-manager:v1.30.14: eba41d76b6af10af941147e2b449c6d68eaa42c1fd0fc8f0ab8ec2ff0ab84964
  registry.k8s.io/kube-controller-manager:v1.31.14: 3d50471f4d88ebe2ed5961d0e04afcac5d2c0b7bbf114c550667c3341d9838aa
  registry.k8s.io/kube-controller-manager:v1.32.13: 26bc6935bcd34136dbde00abee2bb99fef2309e20dba0203ca01add7c478501f
  registry.k8s.io/kube-controller-manager:v1.33.13: fad93ee836fd44975c3d4d2e13356955584a2e8e88b8ecff014191fab2649266
  registry.k8s.io/kube-controller-manager:v1.34.4: b8f0ae8a1bddb70981f4999e63df7e59838b9b4ee27831831802317101164e1e
  registry.k8s.io/kube-controller-manager:v1.35.12: 61e9795524744609e7e7b40288f5fc39fcf81f5a1ffad8bcb29af5a68303a96b
  registry.k8s.io/kube-controller-manager:v1.35.4: 7b036c805d57f203e9efaf43672cff6019b9083a9c0eb107ea8500eace29d8fd
  registry.k8s.io/kube-controller-manager:v1.36.3: ed56454bf514916079a227f5765b64524fde52106dfcc52978b28634765b78b8
  registry.k8s.io/kube-controller-manager:v1.36.8: 8f920f0c0da7bc5b31e0135a4894aa9e3c57b77a68838499ec2035c11ef8c1f6
  registry.k8s.io/kube-controller-manager:v1.37.3: 93a91189c9d78dff3143362a1e475a3edd04e8f01b91e621f23fdac3dea7cf8d
  registry.k8s.io/kube-controller-manager:v1.38.0: 629cc70de3627e001248ac0d6743381d34ac301877d910e1cd2a80b518bd1847
  registry.k8s.io/kube-proxy:v1.23.17: 9305d3c1859b77c6e4d7b42ac477f7a4f955883459f2656b3543d551d3245c83
  registry.k8s.io/kube-proxy:v1.25.0: 1b1f3456bb19866aa1655c607514b85cd2b6efdfea4d93ea55e79475ff2765f9
  registry.k8s.io/kube-proxy:v1.26.15: a9f441a6b440c634ccfe62530ab1c7ff2ea7ed3f577f91f6a71c7e2f51256410
  registry.k8s.io/kube-proxy:v1.27.16: f775c9f86ed22956ceae174ee9474aa8044f2a675b72124d566b7d7ac866b249
  registry.k8s.io/kube-proxy:v1.28.15: 8e039a309ca0dc220e6d4350f78d96d1c4c76dd7444354a3ea6142a890ae8ae5
  registry.k8s.io/kube-proxy:v1.29.15: 243026cfce3209b89d9f883789108276ffec87d98190ac2a77776edd4e0e6015
  registry.k8s.io/kube-proxy:v1.30.14: ac095b8ab9589fcd394702da0809fb3fa844beb04fe909e8df59dc141ef8b63b
  registry.k8s.io/kube-proxy:v1.31.14: f5f3e526c5f433817fefd0acfe1d602d87af0692358e9d55e4ff9f70f440f018
  registry.k8s.io/kube-proxy:v1.32.13: 03e2b38f5bebd4eb70962d8834b4aa1625ee8566cdefddc2e979c94dcf1a2bbb
  registry.k8s.io/kube-proxy:v1.33.13: dc4788df776179d96e5a106ad64cf6aa1086108a0323950d68a27f9bfaca9bce
  registry.k8s.io/kube-proxy:v1.34.4: be6f624483c350da6022d54965ba5b01b35f067737959d7fb11d625f1d975045
  registry.k8s.io/kube-proxy:v1.35.12: 2260444ebcfa056d2d40d25344df42bd4167be4ee126e4c3effae4a0c230ead4
  registry.k8s.io/kube-proxy:v1.35.4: c5daa23c72474e5e4062c320177d3b485fd42e7010f052bc80d657c4c00a0672
  registry.k8s.io/kube-proxy:v1.36.3: 919d710a0e8bf2bd67d347e512e88205cb82a53a48ab6ff380d014406300ad1b
  registry.k8s.io/kube-proxy:v1.36.8: ce6b96a1f74e2af3ab6d7f304d205477f5bf38033357510c3cb12f38f02290e8
  registry.k8s.io/kube-proxy:v1.37.3: bc290f252d4d1dbfd92dbfc66acf2d1f5a83855a0f3e2656e2acb0128dcfcea2
  registry.k8s.io/kube-proxy:v1.38.0: 7698f808fec0d57c4de4ae98ba971f2601d440a9085345bea0f65cde585591ac
  registry.k8s.io/kube-scheduler:v1.23.17: 22a823de026e68b2661b0706efcbed4b026efa7e37a0de400251f8576f352ea5
  registry.k8s.io/kube-scheduler:v1.25.0: 9330c53feca7b51b25e427fa96afd5d1460b3233e9fa92e20c895c067da56ac1
  registry.k8s.io/kube-scheduler:v1.26.15: 6447dce5ea569c857b161436235292bc30280b3f83fda5df730b23b0812336dc
  registry.k8s.io/kube-scheduler:v1.27.16: c36386d8885561c417e2bf59dbb38989e4dac25f3d2bd95f7d3fd7e475847a57
  registry.k8s.io/kube-scheduler:v1.28.15: 82f4a42317450858d3d70fde5b3c0f22153ea155fd053f09865999a4661f2dca
  registry.k8s.io/kube-scheduler:v1.29.15: 276108a4541a51894a010633230f7b6d10e92e730274f24bd21e827e64243d66
  registry.k8s.io/kube-scheduler:v1.30.14: 74a5cf9cfa9fcc2246f68c650f1f5c7add20da2145f13800fd97ba1d69fc06c8
  registry.k8s.io/kube-scheduler:v1.31.14: 0a722e448e65bd6015b51d5fe28a445e6fdc6d539ff7b72e2612549852a60390
  registry.k8s.io/kube-scheduler:v1.32.13: f7e4075c8284a8214028de628e65209178c266dfa178fac6048884147309f6d6
  registry.k8s.io/kube-scheduler:v1.33.13: ccb3926e60fb6ad34abe2434aebdc3394adc9aa9fa1d4f288bdff54ebb5d741d
  registry.k8s.io/kube-scheduler:v1.34.4: 5b0dcf6f7178b6bff5cbf59f2a695b13987181cb1610bfca63cad50b1df8f982
  registry.k8s.io/kube-scheduler:v1.35.12: 052fa80b92f4c89a969b400fdc0c2f87f307c9310b7ee3abbcebf5a41c2e62a7
  registry.k8s.io/kube-scheduler:v1.35.4: 9054fecb4fa04cc63aec47b0913c8deb3487d414190cd15211f864cfe0d0b4d6
  registry.k8s.io/kube-scheduler:v1.36.3: 128fc07d278d64c4f2cce416ed0a9f37b23a30cdde6f97873d18c9c78e259df4
  registry.k8s.io/kube-scheduler:v1.36.8: 26efb6e760ab62325e2ae8f85098b1bab0808882e840c0771821deb816f5dc47
  registry.k8s.io/kube-scheduler:v1.37.3: baff652412202ea98dddc5caa2070800afb267374b3527b344105ae16689f933
  registry.k8s.io/kube-scheduler:v1.38.0: 67955215c91b7dd24263ad16bdf42c49df3920fd6985a0b7547ce125cc2e98d3
  registry.k8s.io/kwok/kwok:v0.8.0: 6d25aa8fbdfe78845423160bf125b5513f9522e2770981f0945c2a250c2b26f0
  registry.k8s.io/metrics-server/metrics-server:v0.9.0: d9862115e7c7881280d3d75ca26bda8ffc0fc213315979575bf23ce9826205c0
  registry.k8s.io/pause:3.10.1: 278fb9dbcca9518083ad1e11276933a2e96f23de604a3a08cc3c80002767d24c
  registry.k8s.io/pause:3.10.2: f548e0e8e3dc1896ca956272154dde3314e8cc4fde0a57577ee9fa1c63f5baf4
  registry.k8s.io/pause:3.10: ee6521f290b2168b6e0935a181d4cff9be1ac3f505666ef0e3c98fae8199917a
  registry.k8s.io/pause:3.6: 3d380ca8864549e74af4b29c10f9cb0956236dfb01c40ca076fb6c37253234db
  registry.k8s.io/pause:3.8: 9001185023633d17a2f98ff69b6ff2615b8ea02a825adffa40422f51dfdcde9d
  registry.k8s.io/pause:3.9: 7031c1b283388d2c2e09b57badb803c05ebed362dc88d84b480cc47f72a21097
  registry.k8s.io/sig-storage/csi-provisioner:v6.4.1: 9e76a2c599ffd7a66f08feeb62ddec61e3545eaa442f8f8f6a495569c0b06829
  registry.k8s.io/sig-storage/csi-resizer:v2.3.1: d5b040c2f6ffb25127169feeb845aaf1fa3279e510d71fbebe386b5becc625cc
  registry.k8s.io/sig-storage/csi-snapshotter:v8.7.1: b534b99edb61a5f95e297da8e2a133d36e27ad098e2f643393986e86f093d425
  registry.k8s.io/sig-storage/snapshot-controller:v8.7.1: d3c3893704c86f0fe428a6429c705b7103a653bea151db0fc5ab0fdb25bb2290
  # Each of these is pinned by at least two unrelated projects.
  docker.io/rancher/local-path-provisioner:v0.0.37: e757967a5ec338f6a9b371c5a9688bedaa8c3578ea3dd4db329ea0084be0a86f
  quay.io/calico/cni:v3.32.1: bb1567e3ed81e2e8414e9a68f186e1f7ffd4067a4871a9ae90896793af0190dd
  quay.io/calico/kube-controllers:v3.32.1: 18008f781c869376dbbc4dfb1ffe3afb46f7897887d4f20e080c420ac44a6612
  quay.io/calico/node:v3.32.1: 7f874b3f0b540c2b523aea9961ef5e2f43b0af9056a47874c916d6cf348168d3
  quay.io/metallb/controller:v0.16.2: 34a6f107f29c4fc6e9d084a7f3bdb781aae7b5ee2b534195a2775ab68c09c503
  quay.io/metallb/speaker:v0.16.2: 01666518b091a6651d68891c802db84b2219495d7e0e41c2e61c46f9976be231
