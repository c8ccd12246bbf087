//! The package of the Helm chart. It is packed like the archive and then read by helm, so its bytes do not depend on helm.

use super::Release;
use crate::failure::Failure;
use crate::files;

pub(super) const FOLDER: &str = "packaging/chart/";

pub(super) fn package(release: &Release<'_>) -> Result<(), Failure> {
    let checkout = release.checkout;
    let parent = release.work.join("chart");
    let folder = parent.join("outrigger");
    checkout.export(FOLDER, &folder)?;
    files::copy(&checkout.folder.join("LICENSE"), &folder.join("LICENSE"))?;
    let description = folder.join("Chart.yaml");
    files::write(&description, &files::read(&description)?.replace(&checkout.version, release.version))?;
    let file = release.out.join(format!("outrigger-{}.tgz", release.version));
    files::pack_compressed(&parent, &checkout.time, &file)?;
    let mut helm = files::program(&release.tools.checkers()?.join("helm"));
    files::output(helm.args(["lint", "--strict", "--set", "image.repository=outrigger"]).arg(file)).map(drop)
}
