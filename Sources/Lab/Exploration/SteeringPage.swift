import SpaceTime
import TextForms

extension SteeredModel {
    /// The page of the run so far, beside whose diagram one chooses what happens next. It asks its server, at
    /// `/steer/MODEL.json`, `/outcomes/MODEL.json` and `/promises/MODEL.json`, with the query that it was opened by.
    package var page: String {
        let data = "<script type=\"application/json\" id=\"steered\">\(json)</script>"
        let whole =
            subject.isInLab
            ? (beside: "", script: "") : (beside: WholeCheckPanel.beside, script: WholeCheckPanel.script)
        return diagram.page(
            adding: PageAddition(
                beside: Self.style + Self.beside + whole.beside + data,
                script: SteeringScript.text + "\n" + whole.script),
            isInLab: subject.isInLab)
    }

    private static let style = """
        <style>
        #steering { margin-bottom: 18px } #steering .controls { margin: 8px 0 }
        #steering button { text-align: left } #steering .act { text-align: center }
        #choices { display: flex; flex-direction: column; gap: 4px; margin: 0; padding: 0; list-style: none }
        #choices button { width: 100%; overflow-wrap: anywhere } #choices .fault { border-style: dashed }
        #choices kbd { font: 12px ui-monospace, monospace; color: var(--quiet); margin-right: 6px }
        #choices small { display: none; margin: 2px 0 4px 10px; color: var(--quiet); white-space: pre-wrap;
          overflow-wrap: anywhere; font: 12px/1.4 ui-monospace, monospace }
        #steering:has(#preview:checked) #choices small { display: block }
        #whole { margin-bottom: 18px } #whole p { margin: 0 0 4px } #whole a { display: inline-block; padding: 3px 0 }
        #prospects { display: flex; flex-direction: column; gap: 4px }
        #prospects p { margin: 0 } #prospects .open { color: var(--open); font-weight: 600 }
        #prospects .zero { color: var(--zero); font-weight: 600 } #prospects .one { color: var(--one); font-weight: 600 }
        #seed { font: inherit; width: 64px; min-height: 32px; background: var(--panel); color: var(--text);
          border: 1px solid var(--line); border-radius: 6px }
        #steering a { color: inherit; padding: 6px 2px }
        main { --side: 380px; --below: 56% }
        @media (min-width: 1300px) and (min-height: 481px) { main { --side: 620px }
          aside { display: grid; grid-template: auto 1fr / minmax(0, 3fr) minmax(0, 2fr); column-gap: 20px }
          #beside { grid-area: 1 / 2 / 3 } }
        </style>
        """

    private static let beside = """
        <section id="steering" aria-label="In the scheduler's place">
        <h2>What happens next?</h2>
        <ol id="choices"></ol>
        <div class="controls">
        <button id="undo" class="act" title="Back before the current step (u)">undo</button>
        <button id="draw" class="act" title="One step by chance (d)">draw one</button>
        <span>seed <input id="seed" type="number" min="0" value="1" aria-label="Seed of what is drawn"></span>
        <span><input id="faults" type="checkbox"> <label for="faults" style="display: inline">faults</label></span>
        <span title="What each choice would change"><input id="preview" type="checkbox">
        <label for="preview" style="display: inline">effects</label></span>
        <button id="share" class="act" title="Copy the address of this run">copy link</button>
        <a id="save" title="One page that needs nothing else">save</a>
        </div>
        <h2>What can still happen</h2>
        <div id="prospects" role="status" aria-live="polite"></div>
        </section>
        """
}
