//! `outrigger data confirm-expiry`: lets a running collector remove the data that it keeps beyond its retention.
//!
//! Nothing is removed without `--yes`.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::terminal::print;
use crate::terminal::text::escaped;
use api_types::expiry::HeldExpiry;
use serde_json::json;

/// The options of `outrigger data confirm-expiry`.
#[derive(Debug, clap::Args)]
pub(crate) struct ConfirmExpiryArgs {
    /// Remove the data, which cannot be undone; without this flag it is only listed
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Lists the held data, or confirms its expiry.
pub(crate) async fn confirm_expiry(args: ConfirmExpiryArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    if args.yes {
        let client = ApiClient::from_connection(&connection, "/api/v1/expiry/confirm")?;
        let HeldExpiry { held } = decode(client.post(&json!({}), "").await?)?;
        for signal in &held {
            print(&format!("removing {}\n", escaped(&signal.data)))?;
        }
        return print("the clock and the retention are confirmed\n");
    }
    let HeldExpiry { held } = decode(get(&connection, "/api/v1/expiry", &[], "").await?)?;
    if held.is_empty() {
        return print("no data is kept beyond its retention\n");
    }
    for signal in &held {
        print(&format!("{}\n", escaped(&signal.message)))?;
    }
    print("nothing was removed; add --yes to remove this data\n")
}
